using Millrace.Integration.Restoring;

namespace Millrace.Integration.Docs;

public sealed partial class PageTests
{
    [Fact]
    public async Task OperateRestore()
    {
        using var bucket = new Bucket();
        await FollowWithPostgres("operate/restore", replacements: new() { ["file:///mnt/archive"] = bucket.Url },
            before: $"""
            export PGHOST=127.0.0.1 PGPORT=5432 PGUSER=postgres MILLRACE_HTTP_URL={Http}
            export MILLRACE_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS=1000 # shortens the restore's wait for silence
            """);
    }
}
