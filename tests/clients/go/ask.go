package main

import (
	"bufio"
	"fmt"
	"os"
)

var answers = bufio.NewReader(os.Stdin)

// ask has the program that started this one do something to the members, and returns when it is done:
//
//	kill leader     kills the member that leads
//	kill all        kills every member
//	kill all but 0  kills the others
//	start           starts those that were killed
//	faults          causes the faults that it wants to judge
func ask(request string) {
	fmt.Println("ask:", request)
	answer, err := answers.ReadString('\n')
	if err != nil || answer != "done\n" {
		fail("asked to %s: expected 'done' on standard input, found '%s' (%v)", request, answer, err)
	}
}
