package upstream

import "container/heap"

// maxSequence limits the length of one round, and so its memory and the time to compute it, for weights without common
// divisor. Weights are rounded to fit.
const maxSequence = 8192

// sequence returns one round of a weighted round robin, in which index i appears in proportion to weights[i], evenly
// spread: after any t entries each index has appeared t*weight/sum times, rounded down or up. All weights must be above
// zero.
//
// It is computed as a real-time schedule: the k-th entry of an index may come no earlier than k*sum/weight and no later
// than (k+1)*sum/weight. A schedule that meets all deadlines exists, because dividing the time in proportion would meet
// them, and "earliest deadline first" finds it (Jackson 1955; the deadlines are those of proportional fairness, Baruah
// et al. 1996).
func sequence(weights []int) []int32 {
	if len(weights) == 1 {
		return []int32{0}
	}
	weights = reduce(weights)
	sum := 0
	for _, w := range weights {
		sum += w
	}

	// opens[t] is the head of the list of indexes whose next entry may come at t. Each index is in one list at a time,
	// so one link for each is enough.
	opens := make([]int32, sum+1)
	for t := range opens {
		opens[t] = -1
	}
	link := make([]int32, len(weights))
	open := func(index int32, t int) {
		link[index] = opens[t]
		opens[t] = index
	}
	for i := len(weights) - 1; i >= 0; i-- {
		open(int32(i), 0)
	}

	taken := make([]int, len(weights))
	order := make([]int32, 0, sum)
	var due dueTurns
	for t := range sum {
		for h := opens[t]; h >= 0; h = link[h] {
			k := taken[h] + 1
			deadline := (k*sum + weights[h] - 1) / weights[h]
			heap.Push(&due, dueTurn{deadline: deadline, index: h})
		}
		h := heap.Pop(&due).(dueTurn).index
		order = append(order, h)
		taken[h]++
		open(h, min(max(taken[h]*sum/weights[h], t+1), sum))
	}
	return order
}

// reduce divides the weights by their greatest common divisor, and rounds them if a round would still be too long. None
// becomes zero.
func reduce(weights []int) []int {
	divisor, sum := 0, 0
	for _, w := range weights {
		divisor = gcd(divisor, w)
		sum += w
	}
	limit := max(maxSequence, 16*len(weights))
	out := make([]int, len(weights))
	for i, w := range weights {
		if sum/divisor <= limit {
			out[i] = w / divisor
		} else {
			out[i] = max(1, (w*limit+sum/2)/sum)
		}
	}
	return out
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// dueTurn is an entry that may come next.
type dueTurn struct {
	deadline int
	index    int32
}

// dueTurns is a heap sorted by deadline, then by index, so that equal weights alternate in order.
type dueTurns []dueTurn

func (d dueTurns) Len() int      { return len(d) }
func (d dueTurns) Swap(i, j int) { d[i], d[j] = d[j], d[i] }
func (d *dueTurns) Push(x any)   { *d = append(*d, x.(dueTurn)) }

func (d dueTurns) Less(i, j int) bool {
	if d[i].deadline != d[j].deadline {
		return d[i].deadline < d[j].deadline
	}
	return d[i].index < d[j].index
}

func (d *dueTurns) Pop() any {
	old := *d
	last := old[len(old)-1]
	*d = old[:len(old)-1]
	return last
}
