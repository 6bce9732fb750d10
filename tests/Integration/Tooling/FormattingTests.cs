using Millrace.Shared;

namespace Millrace.Integration.Tooling;

public sealed class FormattingTests
{
    [Fact]
    public Task TheFormatterChangesNothing() => AssertPasses("dotnet format whitespace --folder --verify-no-changes");

    [Fact]
    public Task ShellcheckAcceptsTheScripts() => AssertPasses(
        $"{SystemPrograms.Require("shellcheck")} --severity=warning "
        + "$(grep -rlE '^#!.*sh$' --exclude-dir={bin,obj} test dev millrace .ci bench deploy tools)");

    /// <summary>Has no deadline of its own, because formatting takes minutes beside other tests.</summary>
    private static async Task AssertPasses(string command)
    {
        await using var check = ChildProcess.Start("env", "-C", Checkout.Root, "bash", "-c", $"{command} >&2");
        Assert.True(await check.Exit(TestContext.Current.CancellationToken) == 0, check.Errors);
    }
}
