// Package terminal converts the output of commands into safe HTML (Renderer) or into
// plain text (Plain). ShellWords quotes commands that people paste.
//
// The output can come from an attacker. In HTML, markup is escaped, colours
// become CSS classes, and all other control sequences are left out. Characters
// that are invisible or would reorder the text are replaced by visible names:
// control characters, invalid UTF-8, direction marks and zero-width characters.
//
// A Renderer accepts output in chunks of any size, so that a page can follow a
// log. The parser has these states:
//
//	ground --ESC--> escape --[--> csi --final--> ground
//	                       --], P, X, ^, _--> text --BEL, ESC \--> ground
//	                       --other--> ground
//
// A line has at most MaxLine bytes; the rest continues on the next line. A
// control sequence ends after MaxSequence bytes.
//
// The package is pure: it must never import a clock, a context, the network or
// another package of Belfry.
package terminal
