package main

import (
	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// turnTicks is how long each voter leaves it to the one before it to stand for
// election when the leader is known to be dead. At once, all would vote for
// themselves.
const turnTicks = 2

// succession is this replica's turn to follow a dead leader.
type succession struct {
	leader, term uint64
	left         uint64 // ticks
}

// leaderIsDead has the voter with the least number stand for election at once,
// and the others, one after the other, if nothing comes of that. An ordinary
// election would be refused until the others have waited in vain for the leader,
// too. This one is safe whatever the leader does, since no read relies on its
// being one for some time.
func (r *replica) leaderIsDead(out *output) {
	now := r.node.BasicStatus()
	if now.RaftState != raft.StateFollower || now.Lead == raft.None || r.next != nil || r.defers {
		return
	}
	r.next = &succession{leader: now.Lead, term: now.Term}
	for _, id := range r.log.members.Voters {
		if id < r.self && id != now.Lead {
			r.next.left += turnTicks
		}
	}
	r.succeed(0, out)
}

// succeed stands for election when it is this replica's turn.
func (r *replica) succeed(ticks uint64, out *output) {
	if r.next == nil {
		return
	}
	if r.next.left > ticks {
		r.next.left -= ticks
		return
	}
	next, now := *r.next, r.node.BasicStatus()
	r.next = nil
	if now.RaftState == raft.StateFollower && now.Lead == next.leader && now.Term == next.term {
		r.standNow(raftpb.Message{
			Type: raftpb.MsgTimeoutNow, From: next.leader, To: r.self, Term: now.Term}, out)
	}
}

// countLeaderless measures how long a replica that defers elections has waited for
// another one to win. It must stand in the end, since it may have the longest log.
func (r *replica) countLeaderless(ticks uint64) {
	if r.defers && r.node.BasicStatus().Lead == raft.None {
		r.leaderless += ticks
	} else {
		r.leaderless = 0
	}
}
