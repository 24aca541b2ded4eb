package main

import (
	"log"
	"os"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: agent services|load|drain DIR [URL...]")
	}
	if err := os.Chdir(os.Args[2]); err != nil {
		log.Fatal(err)
	}
	switch c := (client{endpoints: os.Args[3:], urls: make(map[string]*string)}); os.Args[1] {
	case "services":
		log.Fatal(serve())
	case "load":
		c.load()
	case "drain":
		c.drain()
	default:
		log.Fatalf("unknown command %q", os.Args[1])
	}
}

// record appends a line to a file, so that it survives a reboot.
func record(file, line string) {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_SYNC, 0o600)
	if err != nil {
		log.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(line + "\n"); err != nil {
		log.Fatal(err)
	}
}
