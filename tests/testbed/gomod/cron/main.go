// Command cron reads schedules with the library of Kubernetes' CronJobs.
//
// Each line of standard input has a Unix time, a space and a schedule. The answer is a line with the times of the next
// runs in UTC, or "refused".
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

const runs = 20

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		start, text, _ := strings.Cut(lines.Text(), " ")
		seconds, err := strconv.ParseInt(start, 10, 64)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(answer(text, time.Unix(seconds, 0).UTC()))
	}
}

func answer(text string, at time.Time) string {
	schedule, err := cron.ParseStandard(text)
	if err != nil {
		return "refused"
	}
	var times []string
	for at = schedule.Next(at); !at.IsZero() && len(times) < runs; at = schedule.Next(at) {
		times = append(times, strconv.FormatInt(at.Unix(), 10))
	}
	return strings.Join(times, " ")
}
