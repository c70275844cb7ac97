package main

import (
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// numberSize is the length in bytes of the number that identifies a read request.
const numberSize = 8

// read asks the leader, which may be this replica, how far the log is committed,
// under a number that no other replica uses. The leader answers when a majority
// has confirmed that it is one. Questions and answers may be lost.
func (r *replica) read(in body) {
	context := in.copy(numberSize)
	if r.node.BasicStatus().RaftState == raft.StateLeader {
		context = r.uniqueContext(context)
	}
	r.node.ReadIndex(context)
}

// uniqueContext appends a serial number, so that the leader never confirms two
// requests under one context. Otherwise a late heartbeat response for a request
// would confirm its repetition, and with it all newer requests that were queued
// in between (etcd-io/raft#397). The leader does this because the network may
// repeat a request too. A restart resets the count, but also ends the term.
func (r *replica) uniqueContext(number []byte) []byte {
	r.readSerial++
	context := make([]byte, numberSize+8)
	copy(context, number)
	order.PutUint64(context[numberSize:], r.readSerial)
	return context
}

// stepRead takes such a question or its answer. One for somebody who leads no
// more is lost: the core would pass it on as its own.
func (r *replica) stepRead(m raftpb.Message) {
	if len(m.Entries) != 1 || len(m.Entries[0].Data) != numberSize {
		return
	}
	leads := r.node.BasicStatus().RaftState == raft.StateLeader
	if leads != (m.Type == raftpb.MsgReadIndex) {
		return
	}
	if leads {
		m.Entries[0].Data = r.uniqueContext(m.Entries[0].Data)
	}
	r.node.Step(m)
}

// removeSerial restores the number under which a follower has asked.
func removeSerial(response *raftpb.Message) {
	response.Entries = []raftpb.Entry{{Data: response.Entries[0].Data[:numberSize]}}
}

func (r *replica) sayReads(all []raft.ReadState, out *output) {
	for _, x := range all {
		out.put(outRead, r.slot, x.RequestCtx[:numberSize], x.Index)
	}
}
