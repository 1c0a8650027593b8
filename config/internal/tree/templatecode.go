package tree

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"
	"text/template/parse"
	"unicode/utf8"
)

// scanActions returns the words in the actions of a template. It checks the limits that must hold before parsing: the
// parser needs up to a few hundred bytes for each token, and its recursion has no limit. After an error, at is the
// offset of the action.
func scanActions(data []byte) (words map[string]bool, at int, err error) {
	words = make(map[string]bool)
	var open []int // for each unclosed block, the depth around it
	for tokens, depth := 0, 0; ; {
		if at = skipPast(data, at, actionStart); at == len(data) {
			return words, 0, nil
		}
		start := at - len(actionStart)
		tokens += 4 // the braces take as much memory as four tokens
		for previous := ""; at < len(data) && !bytes.HasPrefix(data[at:], []byte("}}")) && tokens <= maxTemplateCode; {
			from := at
			at = tokenEnd(data, at)
			if data[from] <= ' ' {
				continue
			}
			tokens++
			if !isWordByte(data[from]) {
				continue
			}
			word := string(data[from:at])
			words[word] = true
			switch {
			case data[from-1] == '.' || data[from-1] == '$': // a field or a variable
			case previous == "else": // else if and else with nest, but share the end
				depth++
			case word == "if", word == "range", word == "with", word == "block", word == "define":
				open = append(open, depth)
				depth++
			case word == "end" && len(open) > 0:
				depth, open = open[len(open)-1], open[:len(open)-1]
			}
			previous = word
		}
		switch {
		case tokens > maxTemplateCode:
			return nil, start, errCode
		case depth > maxTemplateDepth:
			return nil, start, errDepth
		}
	}
}

func isWordByte(c byte) bool {
	return (c >= '0' && c <= '9') || (c|0x20 >= 'a' && c|0x20 <= 'z') || c == '_' || c >= utf8.RuneSelf
}

// tokenEnd returns the end of the word, quoted text, comment or other character that starts at an offset in an action.
func tokenEnd(data []byte, at int) int {
	c := data[at]
	at++
	switch {
	case c == '`':
		return skipPast(data, at, "`")
	case c == '/' && at < len(data) && data[at] == '*':
		return skipPast(data, at+1, "*/")
	case c == '"' || c == '\'':
		for ; at < len(data) && data[at] != c; at++ {
			if data[at] == '\\' {
				at++
			}
		}
		return min(at+1, len(data))
	case isWordByte(c):
		for at < len(data) && isWordByte(data[at]) {
			at++
		}
	}
	return at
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
// body of a loop. depth is the number of blocks around the list.
func (r *rendering) instrument(list *parse.ListNode, depth int) {
	if list == nil {
		return
	}
	nodes := []parse.Node{r.stepCall(list)}
	for _, n := range list.Nodes {
		nodes = append(nodes, r.stepCall(n))
		var block *parse.BranchNode
		switch n := n.(type) {
		case *parse.ActionNode:
			guardPipe(n.Pipe)
			if len(n.Pipe.Decl) == 0 { // the result is printed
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
		nodes = append(nodes, n)
		if block != nil {
			guardPipe(block.Pipe)
			r.instrument(block.List, depth+1)
			r.instrument(block.ElseList, depth+1)
		}
	}
	list.Nodes = nodes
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
		commands = append(commands, c)
		if function == nil && (i > 0 || len(c.Args) > 1) {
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
