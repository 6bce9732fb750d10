using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class CopyReasonTests
{
    [Fact]
    public void EachReasonHasItsOwnCodeAndClause()
    {
        Assert.Distinct(CopyReasons.All.Select(it => it.Code));
        Assert.Distinct(CopyReasons.All.Select(it => it.Clause));
        Assert.All(CopyReasons.All, it => Assert.Matches(@"\A[a-z]+(_[a-z]+)*\z", it.Code));
    }

    [Fact]
    public void TheReferencePageEndsWithTheCatalog()
    {
        var page = File.ReadAllText(Checkout.File("docs", "reference", "copy-reasons.md"));
        using var generated = new StringWriter();
        CopyReasonReference.Write(generated);

        Assert.True(
            page.EndsWith(generated.ToString(), StringComparison.Ordinal),
            "docs/reference/copy-reasons.md must end with what 'millrace config docs --copy-reasons' prints: "
            + "run ./dev docs");
    }

    [Fact]
    public void AStateKeepsTheCodeBesideTheClause()
    {
        var reason = CopyReasons.LeftToCopy.Because("it was interrupted");
        var json = StoredJson.Write(new TargetState().Order(["a"], reason).Order(null, CopyReasons.JournalGap));

        var state = TargetState.Parse(json);

        Assert.Contains("\"reason\":\"a migration is left to a copy, because it was interrupted\"", json);
        Assert.Equal(reason, state.Tables["a"].CopyReason);
        Assert.Equal("journal_gap", state.CopiesAllCode);
        Assert.Null(state.SetAside(["a"], "it is refused", remedy: null).Tables["a"].CopyReason);
    }

    [Fact]
    public void WhatAnEarlierReleaseHasStoredKeepsItsClauseUnderAGeneralCode()
    {
        var state = TargetState.Parse("""{"tables":{"a":{"phase":"stale","reason":"any words"}}}""");
        var report = StoredJson.Read<RunReport>("""
            {"tables":[{"name":"a","state":"copying","reason":"any words"},
                {"name":"b","state":"set_aside","reason":"it is refused"},{"name":"c","state":"following"}]}
            """);
        var order = StoredNote.Decode("""{"tables":["a"],"reason":"any words","cause":0}"""u8.ToArray());

        var expected = CopyReasons.Other with { Clause = "any words" };
        Assert.Equal(expected, state.Tables["a"].CopyReason);
        Assert.Equal(expected, CopyReasons.Of(Assert.IsType<CopyEntry>(order)));
        Assert.Equal(["other", null, null], report.Tables.Select(it => it.ReasonCode));
    }

    [Fact]
    public void EachCauseOfACaptureHasItsReasonInTheCatalog() => Assert.All(
        Enum.GetValues<CopyCause>().Except([CopyCause.Other]),
        cause => Assert.Contains(CopyReasons.Of(CopyEntry.Of(tables: null, cause)), CopyReasons.All));

    [Theory]
    [InlineData("AddColumn", null)]
    [InlineData("AddColumn, FillColumn", "rows_changed")]
    [InlineData("RewriteRows, ChangeKey", "rows_changed")]
    [InlineData("CreateTable", "new_table")]
    [InlineData("RenameColumn, RespellKey", "key_changed")]
    [InlineData("RenameTable, AddColumn", "not_renamed_in_place")]
    [InlineData("RetypeColumn", "not_altered_in_place")]
    public void TheReasonOfAStepIsWhatTheTargetCannotFollow(string changes, string? code) =>
        Assert.Equal(code, CheapestStep.For(Enum.Parse<Alterations>(changes), Alterations.Extensions).Reason?.Code);
}
