package resp

// shortBulk bounds the arguments of requests that AppendNext parses in one pass, in bytes.
const shortBulk = 9999

// AppendNext is Next, but appends the arguments to dst, which may hold those of earlier
// requests. It returns dst as it was for n == 0 and for an empty request.
//
// A complete request of few short arguments, as nearly all are, is parsed in one pass: a SET
// takes 30 ns instead of 88 (BenchmarkParserSet).
func (p *Parser) AppendNext(dst [][]byte, buf []byte) (args [][]byte, n int, err *Error) {
	if p.left == 0 && !p.Unauthenticated && p.maxBulk() >= shortBulk {
		if args, n := appendShort(dst, buf); n > 0 {
			return args, n, nil
		}
	}
	found, n, err := p.Next(buf)
	args = append(dst, found...)
	clear(found) // the parser must not keep a big buffer until the next long request
	return args, n, err
}

// appendShort parses a complete request of at most 99 arguments of at most shortBulk
// bytes. n is 0 for any other: Next knows what it is.
//
//	*2\r\n $3\r\nGET\r\n $5\r\nkey:1\r\n
func appendShort(dst [][]byte, buf []byte) (args [][]byte, n int) {
	if len(buf) < 5 || buf[0] != '*' || buf[1] < '1' || buf[1] > '9' {
		return dst, 0
	}
	count, at := int(buf[1]-'0'), 4
	if digit := buf[2] - '0'; digit <= 9 {
		count, at = 10*count+int(digit), 5
	}
	if buf[at-2] != '\r' {
		return dst, 0
	}
	args = dst
	for ; count > 0; count-- {
		// The shortest argument is $0\r\n\r\n.
		if len(buf)-at < 6 || buf[at] != '$' {
			return dst, 0
		}
		length := int(buf[at+1]) - '0'
		if length < 0 || length > 9 {
			return dst, 0
		}
		at += 2
		for digits := 1; buf[at] != '\r'; digits++ {
			digit := int(buf[at]) - '0'
			if digit < 0 || digit > 9 || length == 0 || digits == 4 || len(buf)-at < 5 {
				return dst, 0
			}
			length = length*10 + digit
			at++
		}
		at += 2 // as Redis, without a look at the line feed
		end := at + length
		if end+2 > len(buf) {
			return dst, 0
		}
		args = append(args, buf[at:end:end])
		at = end + 2
	}
	return args, at
}
