package main

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// numberSize is the length in bytes of the number that identifies a read request,
// and of the core's own number in the context of a heartbeat.
const numberSize = 8

// read asks the leader, which may be this replica, how far the log is committed,
// under a number that no other replica uses. The leader answers when a majority
// has confirmed that it is one. Questions and answers may be lost.
func (r *replica) read(in body) {
	if !r.wouldAnswerStale() {
		r.node.ReadIndex(in.copy(numberSize))
	}
}

// wouldAnswerStale is whether a sole voter leads, and has committed nothing in its
// term. The core would answer at once, with the commit index of its start.
func (r *replica) wouldAnswerStale() bool {
	if len(r.log.members.Voters) != 1 {
		return false
	}
	now := r.node.BasicStatus()
	return now.RaftState == raft.StateLeader && r.log.term(now.GetCommit()) != now.GetTerm()
}

// stepRead takes such a question or its answer. One for somebody who leads no
// more is lost: the core would pass it on as its own.
func (r *replica) stepRead(m *raftpb.Message) {
	if len(m.Entries) != 1 || len(m.Entries[0].Data) != numberSize {
		return
	}
	leads := r.node.BasicStatus().RaftState == raft.StateLeader
	if leads == (m.GetType() == raftpb.MsgReadIndex) && !r.wouldAnswerStale() {
		r.node.Step(m)
	}
}

func (r *replica) sayReads(all []raft.ReadState, out *output) {
	for _, x := range all {
		out.put(outRead, r.slot, x.RequestCtx, x.Index)
	}
}
