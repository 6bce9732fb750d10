using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>A table as the rules of every source see it.</summary>
internal interface IRuleTable
{
    string Name { get; }

    /// <summary>The name in messages.</summary>
    string FullName { get; }

    /// <summary>The names by which a rule can select the table, its own first.</summary>
    IEnumerable<string> RuleNames { get; }

    /// <summary>The tables that this one is a working copy of, whose column rules also apply to it.</summary>
    IReadOnlyList<string> Originals => [];

    /// <summary>The table's topic under a naming, before any routing.</summary>
    string NameUnder(TopicNaming naming);

    /// <summary>Whether both describe one table, perhaps at different times.</summary>
    bool IsSameAs(IRuleTable other) => FullName == other.FullName;
}
