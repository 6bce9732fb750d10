using Millrace.Connect.Jdbc.Values;

namespace Millrace.Connect.Jdbc.Sql;

/// <summary>What a product supplies to a pipeline's migrations and copies.</summary>
internal abstract partial class Database
{
    /// <summary>Whether its tables follow the source's definitions, and not only the fields of events.</summary>
    public virtual bool TakesDefinitions => false;

    /// <summary>Whether any change of a column states its whole definition again, including its type.</summary>
    public virtual bool RedeclaresColumns => false;

    /// <summary>Whether it may run a source's own statement, whose effect only its catalog shows.</summary>
    public virtual bool ReplaysStatements => false;

    /// <summary>Whether only a table's version shows that a column was dropped and added again.</summary>
    public virtual bool LacksColumnIds => false;

    /// <summary>Whether several sessions of one pipeline can have open transactions.</summary>
    public virtual bool WritesConcurrently => true;

    /// <summary>Whether a refused insert can be tried again in parts, with LIMIT and OFFSET.</summary>
    public virtual bool BisectsInserts => false;

    /// <summary>Sets a transaction up to compare a table with its stage; null if that needs nothing.</summary>
    public virtual string? SwitchSettings => null;

    /// <summary>Gives the planner statistics of a stage's key; null if it needs no statement.</summary>
    /// <param name="stage">Its quoted name.</param>
    public virtual string? AnalyzeStatement(string stage, IReadOnlyList<Column> key) => null;
}
