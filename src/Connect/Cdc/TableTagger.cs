using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Cdc;

/// <summary>Gives records their table, which a journal stores and a topic does not. Owned by one task.</summary>
internal sealed class TableTagger(IRecordWriter writer) : IRecordWriter
{
    /// <summary>The table of the next records.</summary>
    public JournalTable? Table { get; set; }

    /// <summary>Set if the next records are rows, and not events.</summary>
    public RowDefinition? Definition { get; set; }

    public ValueTask WriteAsync(in SourceRecord record, CancellationToken cancellation) =>
        writer.WriteAsync(record with { Table = Table, Definition = Definition }, cancellation);
}
