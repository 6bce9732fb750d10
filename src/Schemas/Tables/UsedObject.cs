using System.Text.Json.Serialization;

namespace Millrace.Schemas.Tables;

/// <summary>A user's type or a sequence in PostgreSQL that a table's columns use, also through other types.</summary>
/// <param name="Id">Stays the same until it is dropped.</param>
/// <param name="Name">Quoted, and with its schema.</param>
/// <param name="Shape">An enum's labels, a composite type's attributes, or a domain's base type.</param>
internal sealed record UsedObject(string Id, UsedKind Kind, string Name, string? Shape);

[JsonConverter(typeof(JsonStringEnumConverter<UsedKind>))]
internal enum UsedKind
{
    Enum,
    Composite,
    Domain,
    Sequence,
}

/// <summary>A default, a NOT NULL or a check of a domain.</summary>
/// <param name="Domain">The id of its <see cref="UsedObject"/>.</param>
/// <param name="Add">The clause of ALTER DOMAIN that adds it.</param>
/// <param name="Drop">The clause that removes it, which also identifies it within its domain.</param>
internal sealed record DomainRule(string Domain, string Add, string Drop);
