package main

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// Members change one at a time, and each replica goes by the new ones when it
// applies the change. The core stands for no election while a committed change is
// not applied.

// demote is the kind of change that asks for a voter to become a learner. The log
// has it as the addition of a learner, which is refused for a member.
const demote = raftpb.ConfChangeUpdateNode

// change reads a number, a term and an index as propose does, a kind of change,
// and a node.
func (r *replica) change(in body, out *output) {
	number, term, index := in.uint64(), in.uint64(), in.uint64()
	kind, node := raftpb.ConfChangeType(in.uint64()), in.uint64()
	now, allowed := r.node.BasicStatus(), r.canChange(kind, node)
	if kind == demote {
		kind = raftpb.ConfChangeAddLearnerNode
	}
	// The log's format has all three fields, also where they are 0.
	x := &raftpb.ConfChange{Id: new(uint64(0)), Type: &kind, NodeId: &node}
	// The core would put an empty entry in place of a change that comes too
	// soon: before the one before it, or an entry of this term, is applied.
	if !r.takes(term, index) || now.Applied < r.lastChange && r.lastChange < index ||
		r.log.term(now.Applied) != now.GetTerm() || !allowed ||
		r.node.ProposeConfChange(x) != nil {
		out.put(outRefused, r.slot, nil, number)
		return
	}
	r.lastChange, r.proposed = index, place{index, term}
}

// canChange is whether a change would be one, and leaves a log that goes on: a
// learner becomes a voter when the entries that it lacks are in memory, and who
// leads hands over before it leaves or gives up its vote.
func (r *replica) canChange(kind raftpb.ConfChangeType, node uint64) bool {
	member, learner, near := false, false, false
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, of tracker.Progress) {
		if id == node {
			member, learner = true, of.IsLearner
			near = of.State == tracker.StateReplicate && of.Match+1 >= r.log.first
		}
	})
	switch kind {
	case raftpb.ConfChangeAddLearnerNode:
		return !member && node != raft.None
	case raftpb.ConfChangeAddNode:
		return learner && near
	case raftpb.ConfChangeRemoveNode:
		return member && node != r.self
	case demote:
		return member && !learner && node != r.self
	}
	return false
}

func changesMembers(e *raftpb.Entry) bool { return e.GetType() == raftpb.EntryConfChange }

// noteChanges remembers the last change of members that the log may have. One
// that comes to nothing counts until another entry in its place is applied, or
// the log is seen to end before it.
func (r *replica) noteChanges(entries []*raftpb.Entry) {
	for _, e := range entries {
		if changesMembers(e) && e.GetIndex() > r.lastChange {
			r.lastChange = e.GetIndex()
		}
	}
}

// applyChange carries out a change that is committed.
func (r *replica) applyChange(e *raftpb.Entry) {
	x := &raftpb.ConfChange{}
	if err := proto.Unmarshal(e.Data, x); err != nil {
		panic(err)
	}
	r.log.members = r.node.ApplyConfChange(x)
}

// standNow stands for election at once, and others vote without waiting until
// their leader is silent.
func (r *replica) standNow(leader, term uint64, out *output) {
	if r.lacksEntries() {
		return
	}
	r.report(out) // It applies a change that the leader has just told to be committed.
	r.node.Step(&raftpb.Message{
		Type: raftpb.MsgTimeoutNow.Enum(), From: &leader, To: new(r.self), Term: &term})
}
