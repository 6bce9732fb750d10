namespace Millrace.Core.Controller;

/// <summary>Kafka's rules for the names of topics.</summary>
internal static class TopicName
{
    public const string ConsumerOffsets = "__consumer_offsets";
    public const string TransactionState = "__transaction_state";
    public const string ShareGroupState = "__share_group_state";
    public const string ClusterMetadata = "__cluster_metadata";
    private const int MaxNameLength = 249;

    public static bool IsInternal(string name) => name is ConsumerOffsets or TransactionState or ShareGroupState;

    /// <summary>Null for a legal name; otherwise the rule that it breaks.</summary>
    public static string? WhatIsWrong(string name)
    {
        if (name.Length == 0)
            return "the empty string is not allowed";
        if (name is "." or "..")
            return $"'{name}' is not allowed";
        if (name.Length > MaxNameLength)
            return $"the length of '{name}' is longer than {MaxNameLength} characters";
        return name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? null
            : $"'{name}' contains characters other than ASCII letters, digits, '.', '_' and '-'";
    }

    /// <summary>The name as Kafka's metrics spell it. Two topics with the same one collide.</summary>
    public static string MetricName(string name) => name.Replace('.', '_');
}
