package tree

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"
	"text/template/parse"
)

// scanActions returns the words in the actions of a template, and the offset of the action that exceeds
// maxTemplateCode, or -1. The parser needs up to a few hundred bytes for each token, and its recursion has no limit.
// A token is a word, a quoted text, a comment or a symbol, and the braces of an action count as four.
func scanActions(data []byte) (words map[string]bool, excess int) {
	words = make(map[string]bool)
	isWord := func(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_' }
	for at, code := 0, 0; ; {
		start := skipPast(data, at, actionStart)
		if at = start; at == len(data) {
			return words, -1
		}
		for code += 4; at < len(data) && !bytes.HasPrefix(data[at:], []byte("}}")); {
			from, c := at, data[at]
			switch at++; {
			case c <= ' ':
				continue
			case c == '`':
				at = skipPast(data, at, "`")
			case c == '/' && at < len(data) && data[at] == '*':
				at = skipPast(data, at+1, "*/")
			case c == '"' || c == '\'':
				for ; at < len(data) && data[at] != c; at++ {
					if data[at] == '\\' {
						at++
					}
				}
				at = min(at+1, len(data))
			case isWord(c):
				for at < len(data) && isWord(data[at]) {
					at++
				}
				if word := data[from:at]; !words[string(word)] {
					words[string(word)] = true
				}
			}
			if code++; code > maxTemplateCode {
				break
			}
		}
		if code > maxTemplateCode {
			return nil, start - len(actionStart)
		}
	}
}

// skipPast returns the offset after the next occurrence of a text, or the end of data.
func skipPast(data []byte, at int, text string) int {
	if i := bytes.Index(data[at:], []byte(text)); i >= 0 {
		return at + i + len(text)
	}
	return len(data)
}

// The functions that instrument adds calls of. They are defined only after parsing, so that files cannot call them.
const (
	stepName     = "step"
	nestName     = "nest"
	measureName  = "measured"
	chargingName = "charged"
)

// instrument inserts a call of step before every node of a list. An empty list also gets a call, because it may be the
// body of a loop. depth is the number of blocks around the list. instrument returns the offset of a list that is nested
// too deeply, or -1.
func (r *rendering) instrument(list *parse.ListNode, depth int) (excess int) {
	if list == nil {
		return -1
	}
	if depth > maxTemplateDepth {
		return int(list.Position())
	}
	nodes := []parse.Node{r.stepCall(list)}
	for _, n := range list.Nodes {
		nodes = append(nodes, r.stepCall(n))
		var block *parse.BranchNode
		switch n := n.(type) {
		case *parse.ActionNode:
			if guardPipe(n.Pipe); len(n.Pipe.Decl) == 0 { // the result is printed
				n.Pipe.Cmds = append(n.Pipe.Cmds, command(measureName, n))
			}
		case *parse.TemplateNode:
			guardPipe(n.Pipe)
			nodes = append(nodes, action(nestName, n, depth+1), n, action(nestName, n, -depth-1))
			continue
		case *parse.IfNode:
			block = &n.BranchNode
		case *parse.RangeNode:
			block = &n.BranchNode
		case *parse.WithNode:
			block = &n.BranchNode
		}
		if nodes = append(nodes, n); block != nil {
			guardPipe(block.Pipe)
			if excess = max(r.instrument(block.List, depth+1), r.instrument(block.ElseList, depth+1)); excess >= 0 {
				return excess
			}
		}
	}
	list.Nodes = nodes
	return -1
}

// guardPipe covers what guard cannot. Methods, such as Format of a time, can enlarge their arguments, and eq and ne
// print values that they cannot compare.
func guardPipe(pipe *parse.PipeNode) {
	if pipe == nil {
		return
	}
	var commands []*parse.CommandNode
	for i, c := range pipe.Cmds {
		function, _ := c.Args[0].(*parse.IdentifierNode)
		compares := function != nil && (function.Ident == "eq" || function.Ident == "ne")
		for j, arg := range c.Args {
			inner := arg
			if chain, ok := arg.(*parse.ChainNode); ok {
				inner = chain.Node
			}
			if nested, ok := inner.(*parse.PipeNode); ok {
				guardPipe(nested)
			}
			if compares && slices.Contains(computed, arg.Type()) {
				c.Args[j] = pipeOf(command(measureName, arg, arg))
			}
		}
		if compares && i > 0 {
			commands = append(commands, command(measureName, c))
		}
		if commands = append(commands, c); function == nil && (i > 0 || len(c.Args) > 1) {
			commands = append(commands, command(chargingName, c))
		}
	}
	pipe.Cmds = commands
}

// computed lists the kinds of arguments that can be lists or dicts.
var computed = []parse.NodeType{parse.NodeChain, parse.NodeDot, parse.NodeField, parse.NodePipe, parse.NodeVariable}

// measured returns a value that is about to be printed or compared, unless it is too large.
func (b *budget) measured(v any) any {
	b.read(deepSize(reflect.ValueOf(v)))
	return v
}

// charged returns the result of a method, after charging it to the budget.
func (b *budget) charged(v any) any {
	b.checkTime()
	b.create(deepSize(reflect.ValueOf(v)))
	return v
}

// stepCall returns a node that calls step for n.
func (r *rendering) stepCall(n parse.Node) parse.Node {
	r.marks = append(r.marks, mark{int(n.Position()), n.Type() == parse.NodeText})
	return action(stepName, n, len(r.marks)-1)
}

// action returns an action at the position of n that calls a function with a number.
func action(function string, n parse.Node, number int) parse.Node {
	arg := &parse.NumberNode{
		NodeType: parse.NodeNumber, Pos: n.Position(), IsInt: true, Int64: int64(number), Text: strconv.Itoa(number),
	}
	return &parse.ActionNode{NodeType: parse.NodeAction, Pos: n.Position(), Pipe: pipeOf(command(function, n, arg))}
}

func command(function string, at parse.Node, args ...parse.Node) *parse.CommandNode {
	args = append([]parse.Node{parse.NewIdentifier(function).SetPos(at.Position())}, args...)
	return &parse.CommandNode{NodeType: parse.NodeCommand, Pos: at.Position(), Args: args}
}

func pipeOf(c *parse.CommandNode) *parse.PipeNode {
	return &parse.PipeNode{NodeType: parse.NodePipe, Pos: c.Pos, Cmds: []*parse.CommandNode{c}}
}
