package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestOnlyLastingFailuresAreErrors(t *testing.T) {
	var output strings.Builder
	logger := raftLogger{hclog.New(&hclog.LoggerOptions{Output: &output})}
	logger.Warn("heartbeat timeout reached, starting election")
	logger.Error("failed to heartbeat to", "peers", []string{"a"})
	logger.Error("failed to get log", "error", raft.ErrLogNotFound)
	logger.Log(levelAfter(transientFor/2), "cannot reach a follower")
	logger.Log(levelAfter(transientFor), "cannot reach a follower")
	logger.Error("failed to persist vote")
	levels := regexp.MustCompile("WARN|ERROR").FindAllString(output.String(), -1)
	if !slices.Equal(levels, []string{"WARN", "WARN", "WARN", "ERROR", "ERROR"}) {
		t.Fatal(output.String())
	}
}
