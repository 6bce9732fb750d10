using Millrace.TestRunner;
using static Millrace.Unit.TestRunner.SampleCatalog;

namespace Millrace.Unit.TestRunner;

public sealed class CatalogTests
{
    [Fact]
    public void SetsShareNoTestAndHaveNoExplicitOne()
    {
        Assert.Equal([Log, Redis], Create().Short.Tests);
        Assert.Equal([Join], Create().More.Tests);
    }

    [Fact]
    public void ATestBelongsToTheLastAreaThatListsIt() =>
        Assert.Equal([[Log], [Redis, SlowRedis], [Join], [Benchmark]], Create().Areas.Select(area => area.Tests));

    [Theory]
    [InlineData("Integration.Sql.", "", "Integration.Sql.JoinTests.Joins belongs to no area")]
    [InlineData("*Benchmark", "Renamed", "tests/areas.txt: no test matches Integration.Renamed")]
    [InlineData("folders: src/Streams/", "folder: src/Streams/", "tests/areas.txt:8: ")]
    public void AFaultyListIsRefused(string text, string replacement, string message)
    {
        var areas = Areas.Replace(text, replacement, StringComparison.Ordinal);

        Assert.StartsWith(
            message, Assert.Throws<RunnerException>(() => Create(areas)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ASetCannotListAnExplicitTest() =>
        Assert.Throws<RunnerException>(() => Create(more: $"[Speed]\n{Benchmark.Name}"));

    [Theory]
    [InlineData("", "")]
    [InlineData("docs/README.md", "unit")]
    [InlineData("src/Streams/Join.cs src/Connect.Redis/Sink.cs", "unit sinks sql")]
    [InlineData("tests/Integration/Sql/Queries/joins.sql", "unit sql")]
    [InlineData("tests/Integration/Sql/Tpc/Database.cs", "unit speed")]
    [InlineData("src/NewProject/Thing.cs", "unit sinks sql speed")]
    public void ChangedFilesPickAreas(string files, string areas)
    {
        var picked = Create().AffectedBy(files.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        Assert.Equal(areas, string.Join(' ', picked.Select(area => area.Name)));
    }

    [Fact]
    public void NamesSelectAreasAndTests()
    {
        Assert.Equal([Redis, SlowRedis, Join], Create().Named(["*.JoinTests", "sinks"]).SelectMany(part => part.Tests));
        Assert.Throws<RunnerException>(() => Create().Named(["sinks", "Integration.Typo"]));
    }
}
