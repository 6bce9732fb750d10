using Millrace.Core.Audit;
using Millrace.Core.Authorization;
using Millrace.Streams.Sessions;
using Millrace.Web.Access;

namespace Millrace.Web.Sql;

/// <summary>Writes statements to the audit log. The broker audits the topics that they use.</summary>
internal static class SqlAudit
{
    /// <summary>Decides and audits a read of a source's store as the broker would one of the topic.</summary>
    public static bool MayRead(Caller caller, string topic)
    {
        var read = new Permission(AclOperation.Read, ResourceType.Topic, topic);
        var isAllowed = read.IsHeld(caller.Security.Authorizer, caller.Name, caller.Address);
        if (isAllowed && caller.Security.Audit.RecordsReads)
            caller.Audit(AuditKind.Access, "SELECT", isAllowed, read);
        return isAllowed;
    }

    /// <summary>For a change, the task ends when the entry is on disk, so that the response can follow it.</summary>
    public static Task RecordAsync(Caller caller, AuditedStatement statement)
    {
        var (log, isAllowed) = (caller.Security.Audit, statement.Denial is null);
        var isChange = isAllowed && statement.ChangesCatalog;
        if (!log.IsEnabled || (isAllowed && !isChange && !log.RecordsReads))
            return Task.CompletedTask;
        var kind = isChange ? AuditKind.Change : AuditKind.Access;
        log.Record(new AuditEvent(kind, caller.Name, $"{caller.Address}", statement.Action, isAllowed)
        {
            ResourceType = "Sql",
            Resource = statement.Name,
            Listener = caller.Listener,
            Detail = statement.Denial ?? "",
        });
        if (!isChange)
            return Task.CompletedTask;
        var stored = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        log.WhenStored(() => stored.TrySetResult());
        return stored.Task;
    }
}
