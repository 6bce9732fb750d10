using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Protocol;

namespace Millrace.Core.Controller.Resources;

/// <summary>A broker's loggers: a single root logger with a fixed level. Nothing is stored.</summary>
internal sealed class BrokerLoggerResource(int nodeId, bool isCluster) : ConfigurableResource
{
    public const string Root = "root";
    public const string Level = "INFO";

    public override ApiError? NameProblem(string name, ClusterImage image) =>
        BrokerResource.IdProblem(name, nodeId, isCluster ? image.Brokers : null);

    public override ImmutableSortedDictionary<string, string> Present(string name, ClusterImage image) =>
        ImmutableSortedDictionary<string, string>.Empty.Add(Root, Level);

    public override ConfigDefinition? Find(string config) => null;

    public override ApiError? WhatIsWrong(string config, string value) => config == Root && value == Level
        ? null
        : new ApiError(ErrorCode.InvalidConfig, $"The only logger is {Root}, and its level is {Level}.");

    /// <summary>Rejects deleting the root logger's level, since it has no parent to inherit one from.</summary>
    public override ApiError? TogetherProblem(ImmutableSortedDictionary<string, string> own, ClusterImage image) =>
        own.ContainsKey(Root) ? null : new ApiError(ErrorCode.InvalidRequest, $"{Root} must have a level.");
}
