using Millrace.Connect.Journal;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Casts;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class StoreDecisionTests
{
    [Fact]
    public async Task ADecisionSurvivesARestartUntilItsCommitIsDurable()
    {
        var cancellation = TestContext.Current.CancellationToken;
        var notes = new Notes();
        var start = new JournalPosition(Guid.NewGuid(), 1, "");
        var end = start with { Offset = 2 };
        var first = new EffectLog(notes, "log");
        await first.CommitAsync(start, start, cancellation);
        Assert.Null(first.Find(70));
        first.Add(70, [new RowEffect("t", "a")]);
        await first.StoreAsync(cancellation);
        await first.CommitAsync(end, durable: start, cancellation);

        var second = new EffectLog(notes, "log");
        await second.ReadAsync(cancellation);
        await second.CommitAsync(start, start, cancellation);
        Assert.Equal("a", second.Find(70)?[0].Key);
        await second.CommitAsync(end, durable: end, cancellation);
        Assert.Equal(EffectLog.MaxRows, second.FreeRows);
    }

    [Fact]
    public void ACastIsExactOrRefused()
    {
        var cast = FieldCast.Of(new ColumnCast { Type = "decimal(4,1)" }, Schema.String);

        Assert.NotNull(cast);
        Assert.Equal("-12.5", cast.To.Logical.Text(cast.Apply(Value.Of("-12.50"), Loss.None)));
        Assert.Throws<ConversionException>(() => cast.Apply(Value.Of("0.25"), Loss.None));
        Assert.Throws<ConversionException>(() => cast.Apply(Value.Of("1000"), Loss.Rounding));
        Assert.Null(FieldCast.Of(new ColumnCast { Type = "int" }, Schema.Bytes));
    }

    private sealed class Notes : ITargetNotes
    {
        private string? _text;

        public Task<string?> ReadAsync(string name, CancellationToken cancellation) => Task.FromResult(_text);

        public Task WriteAsync(string name, string text, CancellationToken cancellation)
        {
            _text = text;
            return Task.CompletedTask;
        }
    }
}
