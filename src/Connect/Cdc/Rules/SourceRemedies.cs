using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>The steps that end the wrong findings of a source.</summary>
internal static class SourceRemedies
{
    /// <summary>For a plain connector.</summary>
    public static string Snapshot(ConnectorConfig config, string table) =>
        $"run 'millrace cdc snapshot {config.Name} {table}'";

    public static Remedy Accept(ConnectorConfig config, string code, string? table)
    {
        var name = Finding.Wrong(code, table, "", "").Id;
        return JournalProperties.HasJournal(config.All)
            ? "run " + Remedy.Alter(config[CaptureProperties.TopicPrefix], "--accept", name)
            : (Remedy)$"add {name} to {Finding.AcceptedProperty}";
    }
}
