// This program is a worker for ../faults.py. Its argument is locker, elector or resolver.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"sort"
	"strings"
	"time"

	"github.com/go-co-op/gocron/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/adapters/tidelockgocron"
	"tidelock.invalid/tidelock.git/clients/go/adapters/tidelockgrpc"
)

var worker = os.Getenv("WORKER")

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func work(grant *tidelock.Grant) {
	fmt.Println("enter", worker, grant.Token)
	time.Sleep(50 * time.Millisecond)
	fmt.Println("exit", worker, grant.Token)
}

func withLocker(client *tidelock.Client, splay time.Duration) (gocron.Scheduler, func(), error) {
	locker := tidelockgocron.NewLocker(client, "/jobs", splay)
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedLocker(locker))
	report := func() { work(locker.Grant("report")) } // the job has gocron.WithName("report")
	return scheduler, report, err
}

func withElector(client *tidelock.Client) (gocron.Scheduler, func(), error) {
	elector := tidelockgocron.NewElector(client, "/leaders/cron") // close it after the scheduler
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedElector(elector))
	report := func() { work(elector.Term()) }
	return scheduler, report, err
}

func schedule(scheduler gocron.Scheduler, report func(), err error) {
	must(must(scheduler, err).NewJob(gocron.DurationRandomJob(60*time.Millisecond, 120*time.Millisecond),
		gocron.NewTask(report), gocron.WithName("report"), gocron.WithSingletonMode(gocron.LimitModeReschedule)))
	scheduler.Start()
	select {}
}

func dial(client *tidelock.Client, transport grpc.DialOption) (*grpc.ClientConn, error) {
	conn, err := grpc.NewClient("tidelock:///services/web", transport,
		grpc.WithResolvers(tidelockgrpc.NewBuilder(client)),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`))
	return conn, err
}

func serve() string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	server := grpc.NewServer(grpc.UnaryInterceptor(
		func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			grpc.SetHeader(ctx, metadata.Pairs("worker", worker))
			return handle(ctx, request)
		}))
	healthpb.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	return listener.Addr().String()
}

// balance prints the workers that have served each batch of calls. A failed call counts as "?".
func balance(client *tidelock.Client) {
	must(client.Registry("/services/web").Register(worker, serve()))
	backends := healthpb.NewHealthClient(must(dial(client, grpc.WithTransportCredentials(insecure.NewCredentials()))))
	for ; ; time.Sleep(200 * time.Millisecond) {
		var names []string
		for i := 0; i < 6; i++ {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			var header metadata.MD
			backends.Check(ctx, nil, grpc.Header(&header))
			cancel()
			names = append(names, append(header.Get("worker"), "?")[0])
		}
		sort.Strings(names)
		fmt.Println("served", worker, strings.Join(names, ""))
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	client := must(tidelock.Connect(ctx, tidelock.Options{Session: 4 * time.Second}))
	cancel()
	switch os.Args[1] {
	case "locker":
		schedule(withLocker(client, 70*time.Millisecond))
	case "elector":
		schedule(withElector(client))
	case "resolver":
		balance(client)
	}
}
