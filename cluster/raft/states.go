package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// patience is how long the log is not trimmed for a follower that has got a state
// and does not come on, in elections.
const patience = 10

// transfer is a state on its way to a follower, and the time until that has the
// entries behind it.
type transfer struct {
	index uint64 // the follower needs the entries behind it
	sent  bool
	left  uint64 // ticks, once it was sent
}

// sendState has the other side send the state in place of a snapshot's message,
// which would carry it through here.
func (r *replica) sendState(m *raftpb.Message, out *output) {
	at := m.Snapshot.Metadata
	r.transfers[m.GetTo()] = &transfer{index: at.GetIndex()}
	out.put(outState, r.slot, nil, m.GetTo(), at.GetIndex(), at.GetTerm())
}

// stateSent reads a node and the index of the state that it has installed; 0: it
// has not, and is sent another one after the next heartbeat.
func (r *replica) stateSent(in body) {
	to, index := in.uint64(), in.uint64()
	now := r.node.BasicStatus()
	t := r.transfers[to]
	if t == nil || t.sent || now.RaftState != raft.StateLeader {
		return
	}
	if index < t.index {
		delete(r.transfers, to)
		r.node.ReportSnapshot(to, raft.SnapshotFailure)
		return
	}
	*t = transfer{index, true, patience * r.most}
	// What the follower would answer itself to the next message.
	r.node.Step(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(),
		From: &to, To: new(r.self), Term: new(now.GetTerm()), Index: &index})
}

// keepFor is up to where the log may be trimmed for the sake of followers: those
// that go on with what is in memory, or get a state, would need another one.
// Nothing is kept for the ignored ones.
func (r *replica) keepFor(upTo uint64, ignored []uint64) uint64 {
	if r.node.BasicStatus().RaftState != raft.StateLeader {
		r.transfers = map[uint64]*transfer{}
		return upTo
	}
	match := map[uint64]uint64{}
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, of tracker.Progress) {
		match[id] = of.Match
		if of.Match+1 >= r.log.first && of.Match < upTo && !slices.Contains(ignored, id) {
			upTo = of.Match
		}
	})
	for id, t := range r.transfers {
		has, member := match[id]
		if t.sent && has > t.index {
			t.index, t.left = has, patience*r.most
		}
		if !member || t.sent && (t.left == 0 || t.index+1 >= r.log.first) {
			delete(r.transfers, id)
		} else if t.index < upTo && !slices.Contains(ignored, id) {
			upTo = t.index
		}
	}
	return upTo
}

func (r *replica) tickTransfers(count uint64) {
	for _, t := range r.transfers {
		if t.left > count {
			t.left -= count
		} else {
			t.left = 0
		}
	}
}

// install reads the start that the log has from now on, since the state stands
// for all before it. Not while something is on its way to the disk.
func (r *replica) install(in body, out *output) {
	if !r.disk.isIdle() {
		r.arrived = append(body(nil), in...)
		return
	}
	r.arrived, r.log.needed = nil, 0
	start := place{in.uint64(), in.uint64()}
	r.log.members = &raftpb.ConfState{Voters: in.uint64s(), Learners: in.uint64s()}
	// What is in the log behind the same entry may have been confirmed to a
	// leader, so it has to stay.
	goesOn := r.log.has(start)
	if goesOn {
		r.log.trim(start.index)
	} else {
		r.log.startAt(start)
	}
	hard := &r.log.hard
	if hard.Term < start.term {
		*hard = hardState{Term: start.term}
	}
	if hard.Commit < start.index || hard.Commit > r.log.last() {
		hard.Commit = start.index
	}
	// What the core had not told yet is lost, as in a crash.
	r.config.Applied, r.applied = start.index, start.index
	r.disk.stored, r.proposed = r.log.end(), place{}
	r.restart()
	if goesOn {
		out.put(outInstalled, r.slot, nil, 1)
	} else {
		out.put(outInstalled, r.slot, nil, 0)
	}
}
