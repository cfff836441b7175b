package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/segmentio/kafka-go"
	"skiff.test/driver"
)

func (l *library) Admin(ctx context.Context, env *driver.Env) error {
	topic, group := env.Name("admin"), env.Name("admin-group")
	return driver.Steps(ctx, kafka.UnknownTopicOrPartition,
		driver.Step{Name: "create a topic", Run: func(ctx context.Context) error {
			return l.CreateTopic(ctx, topic, 2, map[string]string{"retention.ms": "86400000"})
		}},
		driver.Step{Name: "describe the cluster", Run: l.describeCluster},
		driver.Step{Name: "its configs", Run: func(ctx context.Context) error { return l.configs(ctx, topic) }},
		driver.Step{Name: "add partitions", Run: func(ctx context.Context) error { return l.addPartitions(ctx, topic) }},
		driver.Step{Name: "groups", Run: func(ctx context.Context) error { return l.groups(ctx, group, topic) }},
		driver.Step{Name: "errors", Run: func(ctx context.Context) error { return l.adminErrors(ctx, env, topic) }},
		driver.Step{Name: "delete the topic", Run: func(ctx context.Context) error {
			return errors.Join(l.deleteTopic(ctx, topic), driver.Fails(l.deleteTopic(ctx, topic), kafka.UnknownTopicOrPartition, "once more"))
		}},
	)
}

func (l *library) describeCluster(ctx context.Context) error {
	cluster, err := l.client.Metadata(ctx, &kafka.MetadataRequest{})
	if err == nil && (len(cluster.Brokers) != 3 || len(cluster.ClusterID) != 22) {
		err = fmt.Errorf("%d brokers, cluster id %q", len(cluster.Brokers), cluster.ClusterID)
	}
	return err
}

func (l *library) configs(ctx context.Context, topic string) error {
	if err := l.retentionBecomes(ctx, topic, "86400000"); err != nil {
		return err
	}
	_, err := l.client.IncrementalAlterConfigs(ctx, &kafka.IncrementalAlterConfigsRequest{
		Resources: []kafka.IncrementalAlterConfigsRequestResource{{
			ResourceType: kafka.ResourceTypeTopic, ResourceName: topic,
			Configs: []kafka.IncrementalAlterConfigsRequestConfig{{Name: "retention.ms", Value: "3600000", ConfigOperation: kafka.ConfigOperationSet}},
		}},
	})
	return errors.Join(err, l.retentionBecomes(ctx, topic, "3600000"))
}

func (l *library) retentionBecomes(ctx context.Context, topic, value string) error {
	resource := kafka.DescribeConfigRequestResource{ResourceType: kafka.ResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"retention.ms"}}
	return driver.Eventually(ctx, func() error {
		answer, err := l.client.DescribeConfigs(ctx, &kafka.DescribeConfigsRequest{Resources: []kafka.DescribeConfigRequestResource{resource}})
		if err != nil {
			return err
		}
		if entries := answer.Resources[0].ConfigEntries; len(entries) != 1 || entries[0].ConfigValue != value {
			return fmt.Errorf("retention.ms is not %s: %v", value, entries)
		}
		return nil
	})
}

func (l *library) setPartitions(ctx context.Context, topic string, count int32) error {
	answer, err := l.client.CreatePartitions(ctx, &kafka.CreatePartitionsRequest{Topics: []kafka.TopicPartitionsConfig{{Name: topic, Count: count}}})
	if err != nil {
		return err
	}
	return answer.Errors[topic]
}

func (l *library) addPartitions(ctx context.Context, topic string) error {
	if err := l.setPartitions(ctx, topic, 4); err != nil {
		return err
	}
	return driver.Eventually(ctx, func() error {
		count, err := l.Partitions(ctx, topic)
		if err == nil && count != 4 {
			err = fmt.Errorf("%d partitions, not 4", count)
		}
		return err
	})
}

func (l *library) groups(ctx context.Context, group, topic string) error {
	if err := driver.Eventually(ctx, func() error { return l.commitOutside(ctx, group, topic, 7) }); err != nil {
		return err
	}
	listed, err := l.client.ListGroups(ctx, &kafka.ListGroupsRequest{})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(listed.Groups, func(g kafka.ListGroupsResponseGroup) bool { return g.GroupID == group }) {
		return fmt.Errorf("the group is not among the %d that are listed", len(listed.Groups))
	}
	described, err := l.client.DescribeGroups(ctx, &kafka.DescribeGroupsRequest{GroupIDs: []string{group}})
	if err != nil {
		return err
	}
	if d := described.Groups[0]; d.Error != nil || d.GroupState != "Empty" {
		return fmt.Errorf("the group's state is %q (%v)", d.GroupState, d.Error)
	}
	committed, err := l.Committed(ctx, group, topic)
	if err == nil && committed[0] != 7 {
		err = fmt.Errorf("the group's offsets are %v", committed)
	}
	return errors.Join(err, l.deleteGroup(ctx, group), driver.Fails(l.deleteGroup(ctx, group), kafka.GroupIdNotFound, "delete a group that is gone"))
}

// commitOutside commits an offset of partition 0 for a group without members.
func (l *library) commitOutside(ctx context.Context, group, topic string, offset int64) error {
	answer, err := l.client.OffsetCommit(ctx, &kafka.OffsetCommitRequest{
		GroupID: group, GenerationID: -1, Topics: map[string][]kafka.OffsetCommit{topic: {{Offset: offset}}},
	})
	if err != nil {
		return err
	}
	return answer.Topics[topic][0].Error
}

func (l *library) deleteGroup(ctx context.Context, group string) error {
	answer, err := l.client.DeleteGroups(ctx, &kafka.DeleteGroupsRequest{GroupIDs: []string{group}})
	if err != nil {
		return err
	}
	return answer.Errors[group]
}

func (l *library) adminErrors(ctx context.Context, env *driver.Env, topic string) error {
	return errors.Join(
		driver.Fails(l.createTopic(ctx, topic, 1, 3, nil), kafka.TopicAlreadyExists, "create a topic that exists"),
		driver.Fails(l.createTopic(ctx, env.Name("many"), 1, 9, nil), kafka.InvalidReplicationFactor, "create a topic with 9 replicas"),
		driver.Fails(l.createTopic(ctx, "a b", 1, 3, nil), kafka.InvalidTopic, "create a topic with a bad name"),
		driver.Fails(l.createTopic(ctx, env.Name("bad"), 1, 3, map[string]string{"retention.ms": "soon"}), kafka.InvalidConfiguration, "a bad config"),
		driver.Fails(l.setPartitions(ctx, topic, 1), kafka.InvalidPartitionNumber, "fewer partitions"),
	)
}

func (l *library) deleteTopic(ctx context.Context, topic string) error {
	answer, err := l.client.DeleteTopics(ctx, &kafka.DeleteTopicsRequest{Topics: []string{topic}})
	if err != nil {
		return err
	}
	return answer.Errors[topic]
}
