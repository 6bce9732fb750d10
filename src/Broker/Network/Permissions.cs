using Millrace.Base;
using Millrace.Core.Audit;
using Millrace.Core.Authorization;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Network;

/// <summary>
/// What one session may do. Thread-safe.
/// 1. A decision is cached until any ACL changes, and allocates nothing when repeated; the last takes no lock.
/// 2. Only resources that the session has used with permission are cached, and at most <see cref="MaxCached"/>.
/// 3. Every denial is audited; with <c>audit.log.reads</c>, so is the first use of each operation on a resource.
/// </summary>
internal sealed class Permissions(AccessControl control, Session session)
{
    private const int MaxCached = 1024;
    private const int MaxCachedNameLength = 255;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Grant> _cached = [];
    private volatile Grant? _last;
    private AclIndex? _cachedFor;
    private bool _hasLoggedDenial;

    public AccessControl Control => control;

    public Session Session => session;

    public string Principal => field ??= session.Principal.ToString();

    private string Host => field ??= session.ClientAddress.ToString();

    /// <summary>The allowed operations as a bit field. Nothing is audited.</summary>
    public int OperationsOn(ResourceType type, string name)
    {
        lock (_gate)
            return Find(type, name)?.Allowed ?? Evaluate(type, name);
    }

    public bool AllowsAny(AclOperation operation, ResourceType type) =>
        control.Authorizer.AllowsAny(Principal, session.ClientAddress, operation, type);

    /// <summary>Decides on an operation that the request asks for, and audits it.</summary>
    public bool Allows(in RequestHeader request, AclOperation operation, ResourceType type, string name) =>
        (_last is { } last && last.Type == type && (last.Used & operation.Bit()) != 0 && last.Name == name
            && ReferenceEquals(last.Acls, control.Authorizer.Acls))
        || Decide(request, operation, type, name);

    /// <summary>Audits a denial. The server log gets only a session's first, since clients repeat their requests.
    /// </summary>
    public void Deny(in RequestHeader request, AclOperation operation, ResourceType type, string name)
    {
        Record(request, AuditKind.Access, isAllowed: false, type, name, operation.ToString());
        if (_hasLoggedDenial)
            return;
        _hasLoggedDenial = true;
        control.Log.Info($"Denied {((ApiKey)request.ApiKey).As("api")} to {Principal.As("principal")} from "
            + $"{Host.As("client_host")}: it may not {operation.As("operation")} the {type.As("resource_type")} "
            + $"{name[..Math.Min(name.Length, MaxCachedNameLength)].As("resource")}.");
    }

    public void Record(
        in RequestHeader request, AuditKind kind, bool isAllowed, ResourceType type, string name, string detail) =>
        control.Audit.Record(new AuditEvent(kind, Principal, Host, ((ApiKey)request.ApiKey).ToString(), isAllowed)
        {
            ResourceType = type.ToString(),
            Resource = name,
            Listener = session.ListenerName,
            ClientId = request.ClientId,
            Detail = detail,
        });

    private bool Decide(in RequestHeader request, AclOperation operation, ResourceType type, string name)
    {
        bool isAllowed;
        lock (_gate)
        {
            var grant = Find(type, name);
            var allowed = grant?.Allowed ?? Evaluate(type, name);
            isAllowed = (allowed & operation.Bit()) != 0;
            if (isAllowed && grant is null && name.Length <= MaxCachedNameLength && _cached.Count < MaxCached)
                grant = _cached[name] = new Grant(_cachedFor, type, name, allowed, _cached.GetValueOrDefault(name));
            if (isAllowed && grant is not null)
            {
                _last = grant;
                if ((grant.Used & operation.Bit()) != 0)
                    return true;
                grant.Used |= operation.Bit();
            }
        }

        if (!isAllowed)
            Deny(request, operation, type, name);
        else if (control.Audit.RecordsReads)
            Record(request, AuditKind.Access, isAllowed: true, type, name, operation.ToString());
        return isAllowed;
    }

    /// <summary>Returns the cached decision, after dropping those from before the last change of the ACLs.</summary>
    private Grant? Find(ResourceType type, string name)
    {
        var acls = control.Authorizer.Acls;
        if (!ReferenceEquals(acls, _cachedFor))
        {
            _cached.Clear();
            (_cachedFor, _last) = (acls, null);
        }

        _cached.TryGetValue(name, out var grant);
        while (grant is not null && grant.Type != type)
            grant = grant.Namesake;
        return grant;
    }

    private int Evaluate(ResourceType type, string name) =>
        control.Authorizer.OperationsOf(_cachedFor, Principal, session.ClientAddress, type, name);

    /// <summary>The allowed operations on a resource. The namesake is a resource of another type with that name.
    /// </summary>
    private sealed record Grant(AclIndex? Acls, ResourceType Type, string Name, int Allowed, Grant? Namesake)
    {
        /// <summary>The allowed operations that the session has used, and that were audited if wanted.</summary>
        public int Used { get; set; }
    }
}
