using Millrace.Integration.Admin;
using Millrace.Shared;

namespace Millrace.Integration.Commands;

/// <summary><c>produce</c> and <c>consume</c> in pipes and on a terminal.</summary>
[Collection(nameof(Clusters))]
public sealed class RecordCommandTests(Clusters clusters)
{
    [Fact]
    public async Task BytesComeBackUnchanged()
    {
        var shown = await Shell("""
            printf '\374\t\0\0\0\0\7\377\r\n\t{ "a": 1 }\r\nk\t\0\0\0*\ne\t\n' \
              | millrace produce bytes -k '\t' -H 'h= 1' -H h=2 >/dev/null
            millrace consume bytes -e -o json | millrace produce bytes-copy -i json >/dev/null
            millrace consume bytes-copy -e -f '%K%k|%S%s|%h;' | base64 -w0
            """);
        Assert.Equal(
            "1\u00fc|6\0\0\0\0\a\u00ff|h= 1,h=2;0|10{ \"a\": 1 }|h= 1,h=2;1k|4\0\0\0*|h= 1,h=2;1e|0|h= 1,h=2;",
            System.Text.Encoding.Latin1.GetString(Convert.FromBase64String(shown)));
    }

    [Fact]
    public async Task ATerminalGetsThemEscaped() => Assert.Contains(@"<\u001b[2J\xff\u202e>", await Shell("""
        printf '\033[2J\377\342\200\256\n' | millrace produce escaped >/dev/null
        script -qec "millrace consume escaped -e -f '<%s>'" /dev/null
        """), StringComparison.Ordinal);

    [Fact]
    public async Task WhatKcatWritesIsTaken()
    {
        Assert.SkipUnless(File.Exists("/usr/bin/kcat"), "kcat is not installed");
        Assert.Equal(" 6b ff 00 61 3d 62\n", await Shell("""
            printf 'k:\377\0\n' | kcat -b $MILLRACE_BOOTSTRAP -P -t of-kcat -K : -H a=b
            (echo; kcat -b $MILLRACE_BOOTSTRAP -C -t of-kcat -eqJ) | millrace produce from-kcat -i json >/dev/null
            millrace consume from-kcat -e -f %k%s%h | od -An -tx1
            """));
    }

    [Theory]
    [InlineData("direct", "")]
    [InlineData("grouped", " --group latecomers")]
    public async Task APatternReadsTopicsThatAppearLater(string prefix, string options)
    {
        var cli = await Cli();
        await cli.Feed("old\n", $"produce {prefix}.first");
        await using var reader = InProcess.Start(
            $"consume --wait ^{prefix} last.{prefix} -f %t=%s\\n -b {cli.Bootstrap}{options}".Split(' '));
        await Poll.Until(() => reader.Errors.Contains("Waiting", StringComparison.Ordinal), () => reader.Errors);
        using var deadline = ChildProcess.Deadline();
        foreach (var topic in new[] { $"last.{prefix}", $"{prefix}.second" })
        {
            await cli.Feed("new\n", $"produce {topic}");
            Assert.Equal($"{topic}=new", await reader.Output.ReadLineAsync(deadline.Token));
        }
    }

    [Fact]
    public async Task AScriptWaitsOnlyIfAskedTo()
    {
        var cli = await Cli();
        Assert.Equal(5, (await cli.Try("", "consume awaited")).Code);
        Assert.Equal(5, (await cli.Try("", "consume awaited --exit")).Code);
        Assert.Equal(5, (await cli.Try("", "consume ^awaited --max 1")).Code);
        await using var reader = InProcess.Start("consume", "awaited", "--wait", "-n", "1", "-b", cli.Bootstrap);
        await Poll.Until(() => reader.Errors.Contains("Waiting", StringComparison.Ordinal), () => reader.Errors);
        var (_, _, warning) = await cli.Try("paid\n", "produce awaited --key 42 -k :");

        using var deadline = ChildProcess.Deadline();
        Assert.Equal("42\tpaid\n", await reader.Output.ReadToEndAsync(deadline.Token));
        Assert.StartsWith("No line contains the separator ':'", warning, StringComparison.Ordinal);
        Assert.StartsWith("--filter: No record has the field value.id",
            (await cli.Try("", "consume awaited -e --filter value.id==1")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WhatExistsOrNotNeedNotFail()
    {
        var cli = await Cli();
        Assert.Equal("created once\nexists once\n", await cli.Run("topic create once once --if-not-exists"));
        Assert.Equal("deleted once\nabsent once\n", await cli.Run("topic delete once once --if-exists"));
        Assert.Equal("absent once\n", await cli.Run("group delete once --if-exists"));
    }

    [Fact]
    public async Task AGroupsNameCannotControlTheTerminal()
    {
        const string Group = "g\e[2J\n\u202e[red]";
        await using var server = await MillraceServer.Start("--trace-requests");
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run("topic create t -X {0}", $"client.id={Group}");
        await cli.Run("group reset-offsets {0} --topic t --to-earliest --execute", Group);
        var shown = await cli.Run("group list") + await cli.Run("group list -o yaml") + await ChildProcess.Run(
                "", MillraceServer.Program, "log", "dump", server.Data, "--records", "--bytes", "text")
            + await cli.Run("group delete {0}", Group) + (await cli.Try("", "group describe {0}", Group)).Errors;
        await server.Terminate();

        Assert.Contains(@"deleted g\u001b[2J\n\u202e[red]", shown, StringComparison.Ordinal);
        Assert.DoesNotMatch("[\e\u202e]|2J\n", shown + server.Errors);
    }

    private async Task<CommandLine> Cli() => new(await clusters.Bootstrap(Clusters.Millrace));

    private async Task<string> Shell(string script) => await ChildProcess.Run(
        "", "env", [.. (await Cli()).Environment, "bash", "-eo", "pipefail", "-c", script]);
}
