package main

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// The values of raft_message_class.
const (
	classOther = iota
	classAppend
	classCommitNotice
	classBulkAppend
)

// An append with more bytes of entries takes the bulk channel.
const smallAppendBytes = 64 << 10

// A large probe is repeated after one election timeout, and then after twice as
// long each time, up to this many.
const probeIntervalMax = 8

// bulkAppends is what a leader has sent to one follower on the bulk channel.
type bulkAppends struct {
	term uint64
	last uint64 // the highest index
	// Of the last large probe: the index before its entries, the ticks until it
	// may be repeated, and the ticks between it and that repetition.
	probed, wait, interval uint64
}

func (r *replica) tickBulk(count uint64) {
	for _, sent := range r.bulk {
		if sent.wait > count {
			sent.wait -= count
		} else {
			sent.wait = 0
		}
	}
}

// classify returns the class of a message, or false if it is not to be sent.
//
// Appends follow a large one until the follower has confirmed all of them. One
// that overtook it would be rejected, and both would be sent again.
func (r *replica) classify(m *raftpb.Message) (uint64, bool) {
	if m.GetType() != raftpb.MsgApp {
		return classOther, true
	}
	large := isLargeAppend(m)
	sent := r.bulk[m.GetTo()]
	if sent == nil && !large {
		return r.smallAppendClass(m), true
	}
	progress := r.progressOf(m.GetTo())
	if sent == nil || sent.term != m.GetTerm() || progress.Match >= sent.last {
		delete(r.bulk, m.GetTo())
		if !large {
			return r.smallAppendClass(m), true
		}
		sent = &bulkAppends{term: m.GetTerm()}
		r.bulk[m.GetTo()] = sent
	}
	if large && progress.State == tracker.StateProbe &&
		!sent.takeProbe(m.GetIndex(), uint64(r.config.ElectionTick)) {
		return 0, false
	}
	if last := m.GetIndex() + uint64(len(m.Entries)); last > sent.last {
		sent.last = last
	}
	return classBulkAppend, true
}

// takeProbe is whether a large probe is due. The core repeats a probe for each
// heartbeat, which would fill a busy channel with copies faster than it empties.
func (b *bulkAppends) takeProbe(index, election uint64) bool {
	switch {
	case b.interval == 0 || b.probed != index:
		b.probed, b.interval = index, election
	case b.wait > 0:
		return false
	case b.interval < probeIntervalMax*election:
		b.interval *= 2
	}
	b.wait = b.interval
	return true
}

func (r *replica) progressOf(node uint64) (found tracker.Progress) {
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, of tracker.Progress) {
		if id == node {
			found = of
		}
	})
	return found
}

func isLargeAppend(m *raftpb.Message) bool {
	bytes := 0
	for i := range m.Entries {
		bytes += len(m.Entries[i].Data)
	}
	return bytes > smallAppendBytes
}

// smallAppendClass finds the appends that only tell a new commit index. One that
// repeats it asks the follower for the end of its log. So does one that holds back
// entries because the window is full: no other append follows until it is answered.
func (r *replica) smallAppendClass(m *raftpb.Message) uint64 {
	before := r.noticed[m.GetTo()]
	if len(m.Entries) > 0 || m.GetCommit() <= before || m.GetIndex() < r.log.last() {
		return classAppend
	}
	r.noticed[m.GetTo()] = m.GetCommit()
	if before < r.lastChange { // A removed member gets no further heartbeat.
		return classAppend
	}
	return classCommitNotice
}
