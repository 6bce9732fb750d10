namespace Millrace.Connect.Jdbc.Objects.Model;

/// <summary>The kinds of objects that have rules of their own. Targets store them within keys.</summary>
internal static class Kinds
{
    public const string Database = "database", Schema = "schema", Extension = "extension", Setting = "setting";

    public const string Type = "type", Domain = "domain", Sequence = "sequence";

    public const string Table = "table", Column = "column", ColumnOrder = "column order", Default = "default",
        NotNull = "not null", Identity = "identity", Constraint = "constraint", Index = "index", Option = "option";

    public const string View = "view", MaterializedView = "materialized view", Contents = "contents";

    public const string Function = "function", Procedure = "procedure", Aggregate = "aggregate", Rule = "rule";

    public const string Trigger = "trigger", EnabledTrigger = "enabled trigger";

    public const string Event = "event", EnabledEvent = "enabled event";

    public const string Policy = "policy", RowSecurity = "row security", ForcedRowSecurity = "forced row security";

    public const string Grant = "grant", Owner = "owner", Role = "role", Membership = "membership", Comment = "comment";

    public const string Rights = "rights", Ownership = "ownership", Login = "login", Collation = "collation";

    /// <summary>Stands for the triggers, events and routines that the source's login may not list.</summary>
    public const string Unseen = "privileges";
}
