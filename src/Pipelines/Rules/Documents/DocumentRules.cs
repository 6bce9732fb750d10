using System.Text;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Documents;

/// <summary>
/// Applies the filter, the allow list, the pseudonyms and the casts of one collection inside its documents. Whatever
/// is made of a document later, such as a row, so has them too. Pure.
/// Invariant: a value that its rule cannot take is refused, and neither the message nor a cause has it.
/// </summary>
/// <param name="table">The collection's full name.</param>
internal sealed class DocumentRules(string table, FieldRules fields, RowFilter? filter, Func<PseudonymKey> keyOf)
{
    public bool IsEmpty => fields.IsEmpty && filter is null;

    /// <summary>The texts of the cast rules that may concern the collection.</summary>
    public string[] Casts => fields.Casts;

    /// <exception cref="TableRefusedException">A value needs the user.</exception>
    public DocumentChange Apply(DocumentChange change)
    {
        var id = IdOf(change.Id);
        var shown = change with { Key = change.Key.With(change.Key.Schema, "id", Value.Of(id)) };
        if (change.Document.IsNull)
            return shown.With(document: null);
        var document = DocumentNode.Parse(change.Document.Utf8, change.Hints, isDocument: true);
        if (!Selects(document))
            return shown.With(document: null) with { IsFiltered = change.Operation != "u" };
        var members = (document.Members ?? []).Select(member => member.Name != DocumentRow.Id
            ? Shown(member, member.Name, isAllowed: false, document)
            : id == change.Id ? member : member with { Value = DocumentNode.Of(id) });
        return shown.With(document with { Members = [.. members.OfType<DocumentMember>()] });
    }

    public bool Selects(DocumentNode document) =>
        filter is null || filter.Of(document, DocumentFilter.Of) == Truth.True;

    /// <summary>The target always has an _id. Of all rules, only the hash of the whole one keeps documents apart.
    /// </summary>
    /// <param name="json">The _id as an event's key has it.</param>
    /// <exception cref="TableRefusedException">Another pseudonym concerns it.</exception>
    public string IdOf(string json)
    {
        if (fields.Of(DocumentRow.Id).Pseudonyms is [{ Method: PseudonymRule.Hmac }])
            return DocumentNode.OfString(keyOf().PseudonymOf(DocumentRow.KeyOf(json))).ToString();
        var id = DocumentNode.Parse(Encoding.UTF8.GetBytes(json), hints: null, isDocument: false);
        return HasPseudonym(id, DocumentRow.Id)
            ? throw Refusal(DocumentRow.Id, "is the key, which can have no other rule than hmac as a whole") : json;
    }

    private bool HasPseudonym(DocumentNode node, string path) => fields.Of(path).Pseudonyms.Length > 0
        || node.Members?.Any(member => HasPseudonym(member.Value, $"{path}.{member.Name}")) == true
        || node.Items?.Any(item => HasPseudonym(item, path)) == true;

    /// <summary>Returns null if the target gets nothing of a field.</summary>
    /// <param name="isAllowed">Whether the allow list has a field above it.</param>
    private DocumentMember? Shown(DocumentMember member, string path, bool isAllowed, DocumentNode whole) =>
        Shown(member.Value, path, isAllowed || fields.Of(path).IsAllowed, whole) is { } value
            ? member with { Value = value } : null;

    private DocumentNode? Shown(DocumentNode node, string path, bool isAllowed, DocumentNode whole)
    {
        if (node.Items is { } items)
        {
            var kept = items.Select(item => Shown(item, path, isAllowed, whole)).OfType<DocumentNode>().ToList();
            return isAllowed || kept.Count > 0 ? node with { Items = kept } : null;
        }
        if (node.Members is { } members && fields.Of(path).Pseudonyms is [])
        {
            var kept = members.Select(member => Shown(member, $"{path}.{member.Name}", isAllowed, whole))
                .OfType<DocumentMember>().ToList();
            (node, isAllowed) = (node with { Members = kept }, isAllowed || kept.Count > 0);
        }
        return !isAllowed ? null : node.IsNull ? node : Converted(node, path, whole);
    }

    private DocumentNode Converted(DocumentNode node, string path, DocumentNode whole)
    {
        var rule = fields.Of(path);
        if (rule.Pseudonyms.Length > 1)
            throw Refusal(path, "has several pseudonyms");
        if (rule.Pseudonyms is [var pseudonym])
            node = FieldValues.Hidden(node, pseudonym, keyOf, whole)
                ?? throw Refusal(path, $"has a value that '{pseudonym.Action}' cannot take");
        return rule.Cast is not { } cast ? node
            : FieldValues.Cast(node, cast) ?? throw Refusal(path, "has a value that its cast cannot convert exactly");
    }

    private TableRefusedException Refusal(string path, string problem) =>
        new(table, $"{table}.{path} {problem}. First change that in the source, or change the field's rule");
}
