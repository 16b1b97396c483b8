package main

type Row struct {
	ID        string   `json:"id" codec:"id"`
	Namespace string   `json:"namespace" codec:"namespace"`
	Name      string   `json:"name" codec:"name"`
	Status    string   `json:"status" codec:"status"`
	Priority  int      `json:"priority" codec:"priority"`
	CreatedAt int64    `json:"createdAt" codec:"createdAt"`
	Tags      []string `json:"tags" codec:"tags"`
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
