using System.CommandLine;
using System.Text.Json;
using Millrace.Backups.Points;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;

namespace Millrace.Commands.Restore;

/// <summary><c>millrace backup</c>: the restore points of a cluster with tiered storage.</summary>
internal static class BackupCommand
{
    public static Command Create() => new DocumentedCommand(
        "backup", "Take a restore point, and check the backup in tiered storage.", "millrace backup status")
    {
        Calling(HttpMethod.Post, "now", "Upload all committed records, and store a complete restore point."),
        Calling(HttpMethod.Get, "status", "Show the last restore point. Fail if it is overdue, partial or damaged."),
        BackupVerifyCommand.Create(),
    };

    private static RestCommand Calling(HttpMethod method, string name, string description)
    {
        var json = new Option<bool>("--json") { Description = "The same as --output json." };
        return new RestCommand(name, description, $"millrace backup {name}") { json }.Does(
            call => ShowAsync(call, call.Value(json) ? new Answer(AnswerForm.Json, Console.Out) : call.Answer, method));
    }

    private static async Task<int> ShowAsync(RestCall call, Answer answer, HttpMethod method)
    {
        var status = (await call.SendAsync(method, "backup")).Deserialize<BackupStatus>(Answer.Json)!;
        answer.Show(status, output =>
        {
            var point = status.RestorePoint is { } time ? $"{time:u}, {status.AgeSeconds} s ago" : "none";
            output.WriteLine($"Store:          {status.Url}");
            output.WriteLine($"Restore point:  {point}");
            if (status.PartialPoint is { } partial)
                output.WriteLine($"Partial point:  {partial:u}");
            output.WriteLine($"Topics:         {status.CoveredTopics} in the backup"
                + (status.UncoveredTopics > 0 ? $", and {status.UncoveredTopics} not: see 'millrace doctor'" : ""));
        });

        // After a long upload, the point that was just taken is already old.
        return method == HttpMethod.Get && status.Problem is { } problem
            ? Failure.Lines(problem, ExitCode.Failure)
            : ExitCode.Success;
    }
}
