using Millrace.Base;
using Millrace.Core.Audit;
using Millrace.Core.Authorization;

namespace Millrace.Broker.Network;

/// <summary>The authorizer and the audit log of a node that has either.</summary>
internal sealed record AccessControl(Authorizer Authorizer, IAuditLog Audit, Action<Notice> Log)
{
    /// <summary>Returns null for a node that neither authorizes nor audits, whose requests then cost nothing more.
    /// </summary>
    public static AccessControl? Of(Authorizer authorizer, IAuditLog audit, Action<Notice> log) =>
        authorizer.IsEnabled || audit.IsEnabled ? new AccessControl(authorizer, audit, log) : null;
}
