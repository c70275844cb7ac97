package main

import "go.etcd.io/raft/v3"

// turnTicks is how long each voter leaves it to the one before it to stand for
// election when the leader is known to be dead. At once, all would vote for
// themselves.
const turnTicks = 2

// rankDelayMax limits the election timeouts that a replica leaves to better ranks.
const rankDelayMax = 2

// precedence says who stands for election first. All replicas of an engine share it,
// also those that are opened later.
type precedence struct {
	defers bool              // this node lets all others stand first
	ranks  map[uint64]uint64 // by node; 0 is the best, and that of a missing node
}

// setRanks reads pairs of a node and its rank.
func (p *precedence) setRanks(in body) {
	p.ranks = map[uint64]uint64{}
	for len(in) > 0 {
		node := in.uint64()
		p.ranks[node] = in.uint64()
	}
}

func (p *precedence) isBefore(node, other uint64) bool {
	if p.ranks[node] != p.ranks[other] {
		return p.ranks[node] < p.ranks[other]
	}
	return node < other
}

// succession is this replica's turn to follow a dead leader.
type succession struct {
	leader, term uint64
	left         uint64 // ticks
}

// leaderIsDead has the first voter by rank and number stand for election at once,
// and the others, one after the other, if nothing comes of that. An ordinary
// election would be refused until the others have waited in vain for the leader,
// too. This one is safe whatever the leader does, since no read relies on its
// being one for some time.
func (r *replica) leaderIsDead(out *output) {
	now := r.node.BasicStatus()
	if now.RaftState != raft.StateFollower || now.Lead == raft.None || r.next != nil ||
		r.precedence.defers {
		return
	}
	r.next = &succession{leader: now.Lead, term: now.GetTerm()}
	for _, id := range r.log.members.Voters {
		if r.precedence.isBefore(id, r.self) && id != now.Lead {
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
	if now.RaftState == raft.StateFollower && now.Lead == next.leader && now.GetTerm() == next.term {
		r.standNow(next.leader, next.term, out)
	}
}

// electionDelay is how many ticks a replica waits for another one to win, after its
// election timeout has passed. It must stand in the end, since it may have the
// longest log.
func (r *replica) electionDelay() uint64 {
	if r.precedence.defers {
		return r.most
	}
	ranks := r.precedence.ranks
	better := map[uint64]bool{}
	for _, id := range r.log.members.Voters {
		if ranks[id] < ranks[r.self] && id != r.lastLeader && len(better) < rankDelayMax {
			better[ranks[id]] = true
		}
	}
	return uint64(len(better) * r.config.ElectionTick)
}

// awaitTurn asks for the votes that send has held back, when the delay is over.
func (r *replica) awaitTurn(ticks uint64) {
	if r.node.BasicStatus().RaftState != raft.StatePreCandidate {
		return
	}
	if delay := r.electionDelay(); r.waited < delay {
		r.waited += ticks
		if r.waited >= delay {
			r.node.Campaign()
		}
	}
}
