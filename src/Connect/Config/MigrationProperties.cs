using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Config;

/// <summary>The properties of the sources that can publish migrations.</summary>
internal static class MigrationProperties
{
    public const string EventTrigger = "migrations.event.trigger";

    public static readonly SettingList All = new();

    public static readonly BoolSetting Provide = new(All, "provide.migrations", false,
        "Changes of tables' definitions as events in the tables' topics, for the relational sink's migrations.enabled");
    public static readonly StringSetting Backfill = new(All, "migrations.backfill", "needed",
        "When a migration has the table's rows read again. needed: if a database of the same product cannot derive "
        + "them; always: whenever old rows change, for other targets", Among("needed", "always"));
    public static readonly ListSetting Unmasked = new(All, "migrations.unmasked.columns", "",
        "Columns, as SCHEMA.TABLE.COLUMN, that are published although a migration may give them a masked one's values");

    /// <param name="properties">Those of any source, which need not know migrations.</param>
    public static bool AreProvided(IReadOnlyDictionary<string, string> properties) =>
        bool.TryParse(properties.GetValueOrDefault(Provide.Name), out var isOn) && isOn;

    public static void Check(ConnectorConfig config, ConfigReport report)
    {
        if (config.All.GetValueOrDefault(EventTrigger) == "true" && !JournalProperties.HasJournal(config.All))
            report.Warn(EventTrigger, "only a pipeline's capture uses it");
        if (!config[Provide])
        {
            if (config.Given.ContainsKey(Backfill.Name))
                report.Warn(Backfill, $"{Provide.Name} is false");
            if (config.Given.ContainsKey(Unmasked.Name))
                report.Warn(Unmasked, $"{Provide.Name} is false");
            return;
        }
        if (!config[CaptureProperties.ProvideTransactionMetadata])
            report.Add(Provide, "true", "needs provide.transaction.metadata=true, which event.profile=exact sets");
        if (config.ChangesRecords())
            report.Add(
                Provide, "true", "needs the JSON converter with its default format of decimals, and no transforms");
        if (config.Given.GetValueOrDefault("column.include.list", "").Length > 0)
            report.Add(Provide, "true", "cannot be combined with column.include.list: use column.exclude.list instead");
    }
}
