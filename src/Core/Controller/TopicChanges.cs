using Millrace.Core.Configs;
using Millrace.Core.Controller.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller;

/// <summary>Decides one request that creates or deletes topics, or adds partitions.</summary>
internal sealed class TopicChanges(
    BrokerSettings settings, IRandomness randomness, ClusterImage image, Placement placement,
    ReplicationDefaults defaults)
{
    private const int MaxPartitionsPerRequest = 10_000;

    private readonly TopicValidation _validation = new(settings);

    public CreateTopicsResponse CreateTopics(CreateTopicsRequest request, List<IMessage> records)
    {
        var response = new CreateTopicsResponse();
        var partitions = 0;
        foreach (var group in request.Topics.GroupBy(topic => topic.Name))
        {
            var result = new CreateTopicsResponse.CreatableTopicResult { Name = group.Key };
            response.Topics.Add(result);
            var verdict = request.TimeoutMs <= 0
                ? new ApiError(ErrorCode.RequestTimedOut, null)
                : group.Count() > 1
                    ? new ApiError(ErrorCode.InvalidRequest, "The topic is named more than once in the request.")
                    : CreateTopic(WithDefaults(group.First()), request.ValidateOnly, result, ref partitions, records);
            (result.ErrorCode, result.ErrorMessage) = verdict;
            if (verdict.ErrorCode == ErrorCode.None)
                continue;
            result.TopicId = Uuid.Zero;
            result.NumPartitions = -1;
            result.ReplicationFactor = -1;
            result.Configs = [];
        }

        return response;
    }

    public DeleteTopicsResponse DeleteTopics(DeleteTopicsRequest request, short version, List<IMessage> records)
    {
        var requested = version >= 6
            ? request.Topics
            : request.TopicNames.ConvertAll(name => new DeleteTopicsRequest.DeleteTopicState { Name = name });
        var response = new DeleteTopicsResponse();
        var times = requested.CountBy(topic => Find(topic)?.Id ?? Uuid.Zero).ToDictionary();
        foreach (var topic in requested)
        {
            var found = Find(topic);
            var error = DeleteTopic(topic, found, found is not null && times[found.Id] > 1);
            if (error == ErrorCode.None)
                records.Add(new RemoveTopicRecord { TopicId = found!.Id });
            response.Responses.Add(new()
            {
                Name = topic.Name ?? (error == ErrorCode.None ? found!.Name : null),
                TopicId = error == ErrorCode.None ? found!.Id : topic.TopicId,
                ErrorCode = error,
                ErrorMessage = error == ErrorCode.None ? null : $"The topic can't be deleted: {error}.",
            });
        }

        return response;
    }

    public CreatePartitionsResponse CreatePartitions(CreatePartitionsRequest request, List<IMessage> records)
    {
        var response = new CreatePartitionsResponse();
        foreach (var group in request.Topics.GroupBy(topic => topic.Name))
        {
            var verdict = group.Count() > 1
                ? new ApiError(ErrorCode.InvalidRequest, "The topic is named more than once in the request.")
                : CreatePartitions(group.First(), request.ValidateOnly, records);
            response.Results.Add(new()
            {
                Name = group.Key,
                ErrorCode = verdict.ErrorCode,
                ErrorMessage = verdict.Message,
            });
        }

        return response;
    }

    private ApiError CreateTopic(
        CreateTopicsRequest.CreatableTopic topic, bool validateOnly,
        CreateTopicsResponse.CreatableTopicResult result, ref int requested, List<IMessage> records)
    {
        if (_validation.WhatIsWrong(topic, image, placement) is { } problem)
            return problem;
        if (settings.IsPortable && PortableNames.WhatIsWrong(topic.Name, NamesWith(records)) is { } unportable)
            return unportable;
        var assigned = topic.Assignments.OrderBy(it => it.PartitionIndex).Select(it => it.BrokerIds).ToList();
        var (count, factor) = assigned.Count > 0
            ? (assigned.Count, assigned[0].Count)
            : (topic.NumPartitions, topic.ReplicationFactor);
        requested += count;
        if (requested > MaxPartitionsPerRequest)
        {
            return new ApiError(ErrorCode.PolicyViolation,
                $"One request may create at most {MaxPartitionsPerRequest} partitions.");
        }

        var isRestored = !topic.RestoredId.IsZero;
        if (isRestored && !IsRestorable(topic, records))
            return new ApiError(ErrorCode.InvalidRequest, "The restored topic's id is taken, or its epoch is invalid.");
        var id = isRestored ? topic.RestoredId : randomness.NewUuid();
        var configs = new TieringRules(settings, image.Configs).ConfigsOf(topic);
        result.TopicId = id;
        result.NumPartitions = count;
        result.ReplicationFactor = (short)factor;
        result.Configs = EffectiveConfigs.Describe(settings, image.Configs, configs).ConvertAll(
            config => new CreateTopicsResponse.CreatableTopicConfigs
            {
                Name = config.Definition.Name,
                Value = config.Value,
                ConfigSource = (sbyte)config.Source,
            });
        if (validateOnly)
            return ApiError.None;

        records.Add(new TopicRecord { Name = topic.Name, TopicId = id });
        foreach (var (name, value) in configs)
            records.Add(ConfigsImage.Record(ConfigResource.Topic, topic.Name, name, value));

        AddPartitions(
            new TopicImage(topic.Name, id, [], configs), assigned.Count > 0 ? assigned : Place(count, factor), records);

        // A leader in an unclean epoch compares itself with remote storage, and so continues what a restore put there.
        foreach (var partition in isRestored ? records.TakeLast(count).Cast<PartitionRecord>() : [])
            partition.LeaderEpoch = partition.UncleanLeaderEpoch = topic.RestoredEpoch;
        return ApiError.None;
    }

    /// <summary>The names of the existing topics, and of those that the request has created so far.</summary>
    private IEnumerable<string> NamesWith(List<IMessage> records) =>
        image.Topics.Names.Concat(records.OfType<TopicRecord>().Select(created => created.Name));

    private bool IsRestorable(CreateTopicsRequest.CreatableTopic topic, List<IMessage> records) =>
        topic.RestoredEpoch > 0 && topic.RestoredId.High != 0 && image.Find(topic.RestoredId) is null
        && !records.OfType<TopicRecord>().Any(created => created.TopicId == topic.RestoredId);

    private ApiError CreatePartitions(
        CreatePartitionsRequest.CreatePartitionsTopic topic, bool validateOnly, List<IMessage> records)
    {
        if (image.Find(topic.Name) is not { } existing)
            return new ApiError(ErrorCode.UnknownTopicOrPartition, null);
        var present = existing.Partitions.Length;
        if (topic.Count <= present)
        {
            return new ApiError(ErrorCode.InvalidPartitions,
                $"The topic has {present} partitions; the new total must be larger, not {topic.Count}.");
        }

        if (topic.Count - present > MaxPartitionsPerRequest)
        {
            return new ApiError(ErrorCode.PolicyViolation,
                $"One request may add at most {MaxPartitionsPerRequest} partitions.");
        }

        var count = topic.Count - present;
        var factor = existing.Partitions[0].TargetFactor;
        var assigned = topic.Assignments?.Select(assignment => assignment.BrokerIds).ToList();
        if (assigned is not null && assigned.Count != count)
        {
            return new ApiError(ErrorCode.InvalidReplicaAssignment,
                $"The request adds {count} partitions but has {assigned.Count} assignments.");
        }

        if ((assigned is null ? placement.FactorProblem(factor) : placement.AssignmentsProblem(assigned, factor))
            is { } problem)
            return problem;
        if (!validateOnly)
            AddPartitions(existing, assigned ?? Place(count, factor), records);
        return ApiError.None;
    }

    /// <summary>Replaces counts of -1 by the defaults. An internal topic has its own, and its own configs.</summary>
    private CreateTopicsRequest.CreatableTopic WithDefaults(CreateTopicsRequest.CreatableTopic topic)
    {
        if (topic.Assignments.Count > 0)
            return topic;
        var own = TopicName.IsInternal(topic.Name) && topic.ReplicationFactor == -1
            ? InternalTopic.Of(topic.Name)
            : null;
        var configs = topic.Configs.ToList();
        foreach (var (name, value) in own is not null && configs.Count == 0 ? own.Configs : [])
            configs.Add(new() { Name = name, Value = value });
        if (own is not null && defaults.MinInSyncOf(own) is { } minimum)
            configs.Add(new() { Name = ReplicationDefaults.MinInSync, Value = minimum });
        var factor = own is null ? defaults.Factor : defaults.FactorOf(own);
        return new CreateTopicsRequest.CreatableTopic
        {
            Name = topic.Name,
            NumPartitions = topic.NumPartitions == -1
                ? settings[own?.PartitionsSetting ?? BrokerConfigs.NumPartitions]
                : topic.NumPartitions,
            ReplicationFactor = topic.ReplicationFactor == -1
                ? (short)Math.Min(factor, short.MaxValue)
                : topic.ReplicationFactor,
            Configs = configs,
            RestoredId = topic.RestoredId,
            RestoredEpoch = topic.RestoredEpoch,
        };
    }

    private IEnumerable<List<int>> Place(int count, int factor) =>
        Enumerable.Range(0, count).Select(_ => placement.Place(factor));

    private void AddPartitions(TopicImage topic, IEnumerable<List<int>> added, List<IMessage> records)
    {
        var minimum = new EffectiveValues(settings, image.Configs, topic.Configs)
            .TextOf(TopicConfigs.MinInsyncReplicas);
        placement.BeginTopic(topic.Partitions);
        records.AddRange(added.Select((replicas, i) =>
            placement.NewPartition(replicas, int.Parse(minimum)).Record(topic.Id, topic.Partitions.Length + i)));
    }

    private TopicImage? Find(DeleteTopicsRequest.DeleteTopicState topic) =>
        topic.Name is null ? image.Find(topic.TopicId) : image.Find(topic.Name);

    private ErrorCode DeleteTopic(DeleteTopicsRequest.DeleteTopicState topic, TopicImage? found, bool repeated)
    {
        if (!settings[BrokerConfigs.DeleteTopicEnable])
            return ErrorCode.TopicDeletionDisabled;
        if (topic.Name is null == topic.TopicId.IsZero || repeated)
            return ErrorCode.InvalidRequest;
        if (found is null)
            return topic.Name is null ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
        return ErrorCode.None;
    }
}
