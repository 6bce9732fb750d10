using System.Collections.Immutable;
using Millrace.Base.Config;

namespace Millrace.Core.Controller.Resources;

/// <summary>The configs of one resource type, and their validation.</summary>
internal abstract class ConfigurableResource
{
    /// <summary>Validates the resource name; null if the resource exists or need not exist.</summary>
    public abstract ApiError? NameProblem(string name, ClusterImage image);

    /// <summary>The configs that are set on the resource itself.</summary>
    public abstract ImmutableSortedDictionary<string, string> Present(string name, ClusterImage image);

    public abstract ConfigDefinition? Find(string config);

    /// <summary>The effective value of a config, given the resource's <paramref name="own"/> configs.</summary>
    public virtual string InForce(
        ConfigDefinition config, ImmutableSortedDictionary<string, string> own, ClusterImage image) =>
        own.GetValueOrDefault(config.Name) ?? config.Default ?? "";

    /// <summary>Validates one config value; null if it is valid.</summary>
    public abstract ApiError? WhatIsWrong(string config, string value);

    /// <summary>Validates individually valid configs against each other; null if they are consistent.</summary>
    public virtual ApiError? TogetherProblem(
        ImmutableSortedDictionary<string, string> own, ClusterImage image) => null;
}
