namespace Millrace.Schemas.Tables;

/// <summary>What a migration does to a table's rows and columns, or what a target can follow without a copy.</summary>
[Flags]
internal enum Alterations
{
    None = 0,
    CreateTable = 1 << 0,
    DropTable = 1 << 1,
    RenameTable = 1 << 2,

    /// <summary>A new column. Without a further alteration, it is null in the old rows.</summary>
    AddColumn = 1 << 3,

    /// <summary>The old rows get a constant in a new column, and the migration has it as events would.</summary>
    FillColumn = 1 << 4,

    /// <summary>The old rows get a value in a new column that only the source's product can derive.</summary>
    DeriveColumn = 1 << 5,
    DropColumn = 1 << 6,

    /// <summary>The drop of a generated column, which loses no data.</summary>
    DropGeneratedColumn = 1 << 7,
    RenameColumn = 1 << 8,

    /// <summary>A type that holds all values of the former one.</summary>
    WidenColumn = 1 << 9,

    /// <summary>Any other new type.</summary>
    RetypeColumn = 1 << 10,
    AllowNull = 1 << 11,

    /// <summary>The table gets a key of other columns.</summary>
    ChangeKey = 1 << 12,

    /// <summary>The key no longer has the same columns in the same order, or is gone.</summary>
    RearrangeKey = 1 << 13,

    /// <summary>A record's key gets another text, because its columns have other names or types.</summary>
    RespellKey = 1 << 14,
    RenameLabel = 1 << 15,

    /// <summary>Rows leave the table without events, as when a partition is dropped, detached or exchanged.</summary>
    DropPartition = 1 << 16,

    /// <summary>A statement truncates or reorganizes a partition, or makes one of a table, without events.</summary>
    ReplacePartition = 1 << 17,

    /// <summary>Only reading the rows shows what has become of them.</summary>
    RewriteRows = 1 << 18,

    /// <summary>A type with more digits after the point. The values stay, but events spell them otherwise.</summary>
    RefineColumn = 1 << 19,

    /// <summary>Those after which the stored rows are right as they are.</summary>
    Extensions = AddColumn | WidenColumn | AllowNull,

    /// <summary>Those of columns that give no old row another value.</summary>
    OfColumns = Extensions | DropColumn | DropGeneratedColumn | RenameColumn,

    /// <summary>Those that change old rows without events.</summary>
    OfOldRows = FillColumn | DeriveColumn | RenameLabel | DropPartition | ReplacePartition | RewriteRows,

    /// <summary>Those after which an earlier event may not fit the table.</summary>
    OfEvents = DropTable | DropColumn | DropGeneratedColumn | RenameColumn | WidenColumn | RetypeColumn | ChangeKey
        | RefineColumn,
}
