// Command memdb runs histories on go-memdb. It reads one history per line and prints its results as one line. With an
// argument it runs the known difference of this name; `names` lists all names.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "names" {
		fmt.Println(string(encode(differenceNames())))
		return
	}
	if len(os.Args) > 1 {
		fmt.Println(string(encode(attempt(func() interface{} { return showDifference(os.Args[1]) }))))
		return
	}
	in := bufio.NewReaderSize(os.Stdin, 1<<20)
	out := bufio.NewWriterSize(os.Stdout, 1<<20)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return
		}
		var history History
		must(json.Unmarshal(line, &history))
		out.Write(encode(attempt(func() interface{} { return Run(history) })))
		out.WriteByte('\n')
		must(out.Flush())
	}
}

// attempt returns the result of f, or the message of its panic, so that the program continues with the next history.
func attempt(f func() interface{}) (result interface{}) {
	defer func() {
		if fault := recover(); fault != nil {
			result = map[string]string{"panic": fmt.Sprint(fault)}
		}
	}()
	return f()
}

func encode(value interface{}) []byte {
	text, err := json.Marshal(value)
	must(err)
	return text
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
