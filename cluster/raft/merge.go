package main

import "go.etcd.io/raft/v3/raftpb"

// mostMerged is how many bytes of entries a merged message has. Larger ones would
// take the other lane of a link, and be overtaken.
const mostMerged = 60 << 10

// merged says the same in fewer messages, in the memory of these. The core makes
// one for each proposal, commit and tick, however many of them a turn has.
func merged(all []*raftpb.Message) []*raftpb.Message {
	kept := 0
	for i := range all {
		if last := lastTo(all[:kept], all[i].GetTo()); last != nil && absorbs(last, all[i]) {
			continue
		}
		if kept != i {
			all[kept] = all[i]
		}
		kept++
	}
	return all[:kept]
}

func lastTo(all []*raftpb.Message, node uint64) *raftpb.Message {
	for i := len(all) - 1; i >= 0; i-- {
		if all[i].GetTo() == node {
			return all[i]
		}
	}
	return nil
}

// absorbs has m say what the next message to its node says, too, if it can.
func absorbs(m, next *raftpb.Message) bool {
	if m.GetType() != next.GetType() || m.GetTerm() != next.GetTerm() || m.GetReject() || next.GetReject() ||
		len(m.Context) != 0 || len(next.Context) != 0 {
		return false
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeat:
		m.Commit = new(next.GetCommit())
		return true
	case raftpb.MsgAppResp:
		if next.GetIndex() > m.GetIndex() {
			m.Index = new(next.GetIndex())
		}
		return true
	case raftpb.MsgApp:
		n := len(m.Entries)
		if next.GetIndex() != m.GetIndex()+uint64(n) || costOf(m.Entries)+costOf(next.Entries) > mostMerged {
			return false
		}
		m.Commit = new(next.GetCommit())
		if n == 0 {
			m.Entries = next.Entries
		} else { // into a copy: their array is the log's
			m.Entries = append(m.Entries[:n:n], next.Entries...)
		}
		return true
	}
	return false
}

func costOf(all []*raftpb.Entry) (sum uint64) {
	for i := range all {
		sum += cost(all[i])
	}
	return sum
}
