// A member of a shared subscription with Paho for Go and MQTT 3.1.1.
// ../consumers.py describes the arguments, the input and the output.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"
)

func main() {
	id, filter, addresses := os.Args[1], os.Args[2], os.Args[3:]
	mqtt.ERROR = log.Default()

	var lock sync.Mutex
	var waiting = map[string]mqtt.Message{}
	var count int

	options := mqtt.NewClientOptions().SetClientID(id).SetCleanSession(false)
	options.SetProtocolVersion(4).SetAutoAckDisabled(true)
	options.SetConnectRetry(true).SetMaxReconnectInterval(2 * time.Second)
	for _, address := range addresses {
		options.AddBroker("tcp://" + address)
	}
	options.SetDefaultPublishHandler(func(_ mqtt.Client, message mqtt.Message) {
		lock.Lock()
		defer lock.Unlock()
		count++
		waiting[strconv.Itoa(count)] = message
		fmt.Printf("%d %s\n", count, message.Payload())
	})
	options.SetOnConnectHandler(func(client mqtt.Client) {
		client.Subscribe(filter, 1, nil)
	})
	mqtt.NewClient(options).Connect()

	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		lock.Lock()
		message := waiting[input.Text()]
		delete(waiting, input.Text())
		lock.Unlock()
		message.Ack()
	}
}
