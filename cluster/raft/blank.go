package main

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// A replica that begins with neither entries nor members is blank. It may be new,
// or one that has lost its disk, and with it votes and entries that others count
// on. So it takes part in nothing before it has got a state, and only says that it
// is blank.
const blankMark = "blank"

func (r *replica) isBlank() bool {
	return r.log.last() == 0 && len(r.log.members.Voters) == 0 && r.lost == nil
}

// answerBlank has the leader send a state: it confirms no entry, and no leader.
func (r *replica) answerBlank(m *raftpb.Message, out *output) {
	answer := &raftpb.Message{
		From: new(r.self), To: new(m.GetFrom()), Term: new(m.GetTerm()), Context: []byte(blankMark)}
	switch m.GetType() {
	case raftpb.MsgApp:
		answer.Type, answer.Index, answer.Reject = raftpb.MsgAppResp.Enum(), new(m.GetIndex()), new(true)
	case raftpb.MsgHeartbeat:
		answer.Type = raftpb.MsgHeartbeatResp.Enum()
	default:
		return
	}
	r.send(answer, out)
}

// hasLostAll is whether a member that had something says that it is blank. Its
// leader counts on what it had, so it has to be taken out before it joins again.
func (r *replica) hasLostAll(m *raftpb.Message) (lost bool) {
	if string(m.Context) != blankMark || r.node.BasicStatus().RaftState != raft.StateLeader {
		return false
	}
	r.node.WithProgress(func(id uint64, kind raft.ProgressType, of tracker.Progress) {
		if id == m.GetFrom() {
			lost = kind != raft.ProgressTypeLearner || of.Match != 0
		}
	})
	return lost
}
