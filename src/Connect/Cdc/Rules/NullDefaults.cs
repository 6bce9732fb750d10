using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>Warns that the value converter writes a column's default in place of NULL, as Kafka's does.</summary>
internal static class NullDefaults
{
    public const string Name = "null_becomes_default";

    /// <param name="config">The source's properties.</param>
    /// <param name="columns">The full names of the captured columns that are nullable and have a default.</param>
    public static IEnumerable<Finding> Check(ConnectorConfig config, IReadOnlyList<string> columns)
    {
        if (columns.Count > 0 && config.SettingThatKeepsNull() is { } setting)
            yield return new Finding(Name, $"a NULL in {NameList.Of(columns)} is published as the column's default",
                $"set {setting} to keep NULL")
            { Severity = Severity.Hint };
    }
}
