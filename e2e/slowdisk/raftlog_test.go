//go:build durability

package slowdisk

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// logEnd is the last entry of a Raft log on one node.
type logEnd struct {
	index   uint64
	subject string // of a message in that entry, if one is legible; it tells the stream in a report
}

const raftLogs = "*/store/jetstream/*/_js_/*/msgs"

var subject = regexp.MustCompile(`[a-z$][\w$-]*(\.[\w-]+)+`)

// logEnds reads the end of each Raft log in a node's data directory, by group. It does not depend on what the node reports.
func logEnds(data string) map[string]logEnd {
	ends := make(map[string]logEnd)
	logs, _ := filepath.Glob(filepath.Join(data, raftLogs)) // the pattern is valid
	for _, dir := range logs {
		// A block that is removed meanwhile leaves its group out of this sample.
		files, _ := os.ReadDir(dir)
		newest := 0
		for _, f := range files {
			if n, err := strconv.Atoi(strings.TrimSuffix(f.Name(), ".blk")); err == nil {
				newest = max(newest, n)
			}
		}
		block, _ := os.ReadFile(filepath.Join(dir, strconv.Itoa(newest)+".blk"))
		if end := lastRecord(block); end.index > 0 {
			ends[filepath.Base(filepath.Dir(dir))] = end
		}
	}
	return ends
}

// lastRecord skips tombstones and erased records. A record starts with its length and its sequence number, whose highest bits
// are flags. Source: nats-server v2.15.4, server/filestore.go, writeMsgRecordLocked.
func lastRecord(block []byte) (end logEnd) {
	const header, hasHeaders, removed = 22, 1 << 31, 3 << 62
	var last []byte
	for len(block) >= header {
		size := int(binary.LittleEndian.Uint32(block) &^ hasHeaders)
		if size < header || size > len(block) {
			break
		}
		if index := binary.LittleEndian.Uint64(block[4:]); index&removed == 0 {
			end.index, last = index, block[header:size]
		}
		block = block[size:]
	}
	end.subject = string(subject.Find(last))
	return end
}
