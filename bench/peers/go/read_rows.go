package main

import (
	"bufio"
	"encoding/json"
	"os"
)

// Equal strings share their memory, as in the other peers.
func readRows(path string, count int) []*Row {
	file, err := os.Open(path)
	must(err)
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 1<<20), 1<<20)
	known := map[string]string{}
	shared := func(text string) string {
		if found, ok := known[text]; ok {
			return found
		}
		known[text] = text
		return text
	}
	rows := make([]*Row, 0, count)
	for len(rows) < count && lines.Scan() {
		row := &Row{}
		must(json.Unmarshal(lines.Bytes(), row))
		row.Namespace, row.Status = shared(row.Namespace), shared(row.Status)
		for i := range row.Tags {
			row.Tags[i] = shared(row.Tags[i])
		}
		rows = append(rows, row)
	}
	return rows
}
