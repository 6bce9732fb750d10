using Millrace.Pipelines.Cutover;
using MongoDB.Bson;
using static Millrace.Connect.Mongo.Cutover.CollectionChange;
using static Millrace.Pipelines.Cutover.CutoverRepair;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>
/// Compares the options and indexes of a collection or view. A passive collection has its validator at the level off,
/// and nothing in it is unique or expires. Pure.
/// </summary>
internal sealed class CollectionComparison(CollectionPair pair)
{
    private const string Unique = "unique", Expiry = "expireAfterSeconds";
    private const string Validator = "validator", Level = "validationLevel", Action = "validationAction";
    private const string Off = "it is off until the cutover";

    private static readonly string[] AtCreation = ["collation", "clusteredIndex"];
    private static readonly string[] Cap = ["capped", "size", "max"];
    private static readonly string[] OfView = ["viewOn", "pipeline", "collation"];

    private readonly ListedCollection _source = pair.Source;

    /// <summary>What tells one version of an index from another, whether it is passive or not.</summary>
    public static BsonDocument DefinitionOf(BsonDocument index) => Shape(index).Add("name", index["name"]);

    /// <summary>The definitions that both databases have.</summary>
    public IEnumerable<BsonDocument> Shared()
    {
        return pair.Present is { } present ? All(present).Intersect(All(_source)).Where(it => it.ElementCount > 0) : [];

        static BsonDocument[] All(ListedCollection it) =>
        [
            it.Only(OfView), it.Only(Validator), ExpiryIn(it.Options),
            .. it.Indexes.Select(DefinitionOf), .. it.Indexes.Select(ExpiryIn),
        ];
    }

    public IEnumerable<CollectionChange> Find()
    {
        var kind = _source.Type;
        var fixedOptions = kind == ListedCollection.View ? OfView : AtCreation;
        var creation = pair.Create(_source.Only(fixedOptions));
        if (pair.Present is not { } present)
            return [new(Of(kind, "", Difference.Missing, Prepare), creation) { Created = _source.Only(OfView) }];
        if (present.Type != kind)
            return [new(Of(kind, "", $"the target has a {present.Type} of this name", None), pair.Drop)];
        if (present.Only(fixedOptions) == _source.Only(fixedOptions))
            return [.. Options(present), .. Indexes(present)];
        var detail = Detail(present, fixedOptions);
        if (kind != ListedCollection.View)
            return [new(Of(kind, "", $"{detail}. If you drop it there, it is copied again", None), pair.Drop)];
        var replacement = new CollectionChange(Of(kind, "", detail, Prepare), pair.Drop, creation);
        return [replacement with { Removed = present.Only(OfView), Created = _source.Only(OfView) }];
    }

    /// <summary>What makes the target's collection passive. What only the target has stays.</summary>
    public IEnumerable<CollectionChange> Deactivation()
    {
        if (pair.Present is not { Type: ListedCollection.Plain } present)
            yield break;
        if (_source.Options.Contains(Validator) && present.Options.Contains(Validator) && LevelOf(present) != "off")
            yield return new(Of(Validator, Validator, Off, Activate), pair.Modify([new(Level, "off")]))
            { Removed = Unless(_source.Only(Validator), present.Only(Validator)) };
        if (_source.Options.Contains(Expiry) && present.Options.Contains(Expiry))
            yield return new(Of("expiry", Expiry, Off, Activate), pair.Modify([new(Expiry, "off")]))
            { Removed = Unless(ExpiryIn(_source.Options), ExpiryIn(present.Options)) };
        foreach (var index in present.Indexes.Where(it => Acts(it) && Twin(_source, it) is { } twin && Acts(twin)))
        {
            // No command removes an index's expiry, but the longest one is 68 years.
            BsonDocument[] commands =
            [
                .. IsUnique(index) ? [Modify(index, "forceNonUnique", true)] : Array.Empty<BsonDocument>(),
                .. ExpiryOf(index) is null ? Array.Empty<BsonDocument>() : [Modify(index, Expiry, int.MaxValue)],
            ];
            yield return new(Of(index, Off, Activate), commands)
            {
                Fallback = [pair.DropIndex(index), pair.CreateIndex(Passive(index))],
                Removed = ExpiryOf(index) == ExpiryOf(Twin(_source, index)!) ? null : ExpiryIn(index),
            };
        }
    }

    private static BsonValue LevelOf(ListedCollection collection) => collection.Options.GetValue(Level, "strict");

    private static BsonValue ActionOf(ListedCollection collection) => collection.Options.GetValue(Action, "error");

    private static bool IsUnique(BsonDocument index) => index.GetValue(Unique, false).ToBoolean();

    private static long? ExpiryOf(BsonDocument index) =>
        index.GetValue(Expiry, int.MaxValue).ToInt64() is < int.MaxValue and var seconds ? seconds : null;

    private static BsonDocument ExpiryIn(BsonDocument options) =>
        ExpiryOf(options) is { } seconds ? new() { [Expiry] = seconds, ["key"] = options.GetValue("key", "") } : [];

    /// <summary>An activation restores a definition that the source has too, so turning it off loses nothing.</summary>
    private static BsonDocument? Unless(BsonDocument wanted, BsonDocument present) =>
        wanted == present ? null : present;

    private static bool Acts(BsonDocument index) => IsUnique(index) || ExpiryOf(index) is not null;

    private static IEnumerable<BsonElement> Passive(BsonDocument index) =>
        index.Where(option => option.Name is not (Unique or Expiry or "prepareUnique"));

    /// <summary>The index that has the same entries, under any name. Numbers of different types can be equal.</summary>
    private static BsonDocument? Twin(ListedCollection collection, BsonDocument index) =>
        collection.Indexes.OrderBy(other => other["name"] != index["name"])
            .FirstOrDefault(other => Shape(other).CompareTo(Shape(index)) == 0);

    private static BsonDocument Shape(BsonDocument index) => new(Passive(index)
        .Where(option => option.Name is not ("v" or "ns" or "name" or "background" or "hidden"))
        .OrderBy(option => option.Name, StringComparer.Ordinal));

    private IEnumerable<CollectionChange> Options(ListedCollection present)
    {
        if (present.Only(Cap).CompareTo(_source.Only(Cap)) != 0)
            yield return new(Of("cap", "capped", $"{Detail(present, Cap)}. No pipeline can write a capped one", None));
        if (ExpiryOf(present.Options) != ExpiryOf(_source.Options))
            yield return new(Of("expiry", Expiry, Detail(present, Expiry), IfSourceHas(Expiry, Activate)),
                pair.Modify([new(Expiry, _source.Options.GetValue(Expiry, "off"))]))
            { Removed = ExpiryIn(present.Options), Created = ExpiryIn(_source.Options) };
        var validator = _source.Options.GetValue(Validator, new BsonDocument());
        if (present.Options.GetValue(Validator, new BsonDocument()) != validator)
            yield return new(Of(Validator, Validator, Detail(present, Validator), IfSourceHas(Validator, Prepare)),
                pair.Modify([new(Validator, validator), new(Level, "off")]))
            { Removed = present.Only(Validator), Created = _source.Only(Validator) };
        else if (_source.Options.Contains(Validator)
            && (LevelOf(present), ActionOf(present)) != (LevelOf(_source), ActionOf(_source)))
            yield return new(Of(Validator, Validator, Off, Activate),
                pair.Modify([new(Level, LevelOf(_source)), new(Action, ActionOf(_source))]));

        CutoverRepair IfSourceHas(string option, CutoverRepair phase) =>
            _source.Options.Contains(option) ? phase : None;
    }

    private IEnumerable<CollectionChange> Indexes(ListedCollection present)
    {
        var others = present.Indexes.FindAll(index => Twin(_source, index) is null);
        foreach (var index in _source.Indexes)
        {
            var creation = pair.CreateIndex(Passive(index));
            if (Twin(present, index) is { } twin)
            {
                if ((IsUnique(twin), ExpiryOf(twin)) != (IsUnique(index), ExpiryOf(index)))
                    yield return Activation(index, twin);
            }
            else if (others.Find(other => other["name"] == index["name"]) is { } namesake)
            {
                others.Remove(namesake);
                yield return new(Of(index, "the target's has other options", Prepare), pair.DropIndex(index), creation)
                { Removed = DefinitionOf(namesake), Created = DefinitionOf(index) };
            }
            else
            {
                yield return new(Of(index, Difference.Missing, Prepare), creation) { Created = DefinitionOf(index) };
            }
        }
        foreach (var index in others)
            yield return new(Of(index, "only the target has it", None) with { ChangesBehavior = Acts(index) },
                pair.DropIndex(index));
    }

    private CollectionChange Activation(BsonDocument index, BsonDocument twin)
    {
        BsonDocument[] rebuild = [pair.DropIndex(twin), pair.CreateIndex(index)];
        if ((IsUnique(twin) && !IsUnique(index)) || (ExpiryOf(twin) is not null && ExpiryOf(index) is null))
            return new(Of(index, $"the target has {TextOf(twin)}", None), rebuild);
        List<BsonDocument> commands = ExpiryOf(index) is null ? [] : [Modify(twin, Expiry, index[Expiry])];
        if (IsUnique(index) && !IsUnique(twin))
            commands.AddRange(Modify(twin, "prepareUnique", true), Modify(twin, Unique, true));
        return new(Of(index, "its uniqueness or expiry is off until the cutover", Activate), [.. commands])
        {
            Fallback = rebuild,
            Removed = Unless(ExpiryIn(index), ExpiryIn(twin)),
            Created = ExpiryIn(index),
        };
    }

    private BsonDocument Modify(BsonDocument index, string option, BsonValue value) =>
        pair.Modify([new("index", new BsonDocument("name", index["name"]).Add(option, value))]);

    private string Detail(ListedCollection present, params string[] options) =>
        $"it should have {TextOf(_source.Only(options))}, but the target has {TextOf(present.Only(options))}";

    private Difference Of(BsonDocument index, string detail, CutoverRepair repair) =>
        Of("index", index["name"].AsString, detail, repair);

    /// <param name="part">Empty for the collection itself.</param>
    private Difference Of(string kind, string part, string detail, CutoverRepair repair) =>
        new(kind, part.Length == 0 ? pair.FullName : $"{pair.FullName}.{part}", detail) { Repair = repair };
}
