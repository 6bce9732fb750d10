using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Casts;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Pipelines.Rules.Documents;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Control;

/// <summary>Checks the rules that name fields of documents. No catalog lists those, so it asks a sample.</summary>
/// <param name="collections">The selected ones.</param>
internal sealed class FieldPlan(SourceSurvey survey, PipelineDefinition wanted, List<SurveyedTable> collections)
{
    private const string Impossible = "field_rule_not_possible";

    private readonly List<PseudonymRule> _pseudonyms = [.. wanted.Pseudonym.Select(PseudonymRule.Parse)];
    private readonly List<CastRule> _casts = [.. new CastRules(wanted.Cast).OfColumns];

    /// <param name="stored">The options that the pipeline has so far, whose names have been checked.</param>
    public async Task<List<Finding>> CheckAsync(PipelineOptions stored, CancellationToken cancellation)
    {
        if (!survey.HasDocuments)
            return [];
        List<Finding> found = [.. CheckKinds(), .. collections.SelectMany(it => CheckKey(it).Concat(CheckFilter(it)))];
        var names = NamesOf(wanted).Except(NamesOf(stored)).ToList();
        var concerned = collections.FindAll(it => names.Exists(name => it.MayHaveField(name)));
        var samples = concerned is [] ? [] : await survey.SamplePathsAsync(concerned, cancellation);
        foreach (var name in names)
        {
            var pattern = PseudonymRules.PatternOf(name);
            var isOfCollection = concerned.Exists(it => it.MayHaveField(name));

            // The survey refuses such a mask or exclusion.
            if (!isOfCollection && !wanted.Mask.Concat(wanted.ExcludeColumns).Contains(name))
                found.Add(new Finding("unknown_column", $"'{name}' names no copied collection",
                    "name a field as COLLECTION.PATH or DATABASE.COLLECTION.PATH"));
            else if (isOfCollection && !samples.Exists(it => pattern.Names(it.Collection, it.Path)))
                found.Add(new Finding("unknown_field", $"none of the first documents has the field '{name}'",
                    "correct it, unless other documents have it")
                { Severity = Severity.Hint });
        }
        if (wanted is { Pseudonym: [_, ..], AllowColumns: [] } && stored.Pseudonym is [])
            found.Add(new Finding(NewColumns.NotWithheld, "each field without a rule is published, also a new one",
                "to publish only the fields that you name, give --allow-columns")
            { Severity = Severity.Hint });
        return found;
    }

    private static IEnumerable<string> NamesOf(PipelineOptions options) =>
        options.Mask.Concat(options.ExcludeColumns).Concat(PseudonymOptions.ColumnsOf(options))
            .Concat(options.AllowColumns).Concat(new CastRules(options.Cast).OfColumns.Select(it => it.Column ?? ""));

    private IEnumerable<Finding> CheckKinds()
    {
        foreach (var rule in _pseudonyms.Where(it => it.Method == PseudonymRule.Mask))
            yield return new(Impossible, $"the pseudonym of {rule.Column} is for a column of JSON",
                "give the whole path of each field to --mask");
        foreach (var text in wanted.Cast.Except(_casts.Select(it => it.Text)))
            yield return new(Impossible, $"the cast rule \"{text}\" names no field, and a field has no declared type",
                "give rules such as \"column COLLECTION.PATH to text\"");
        foreach (var rule in _casts.Where(it => it.Cast is { } cast && FieldCast.Of(cast, Schema.String) is null))
            yield return new(Impossible, $"no field can have the cast rule \"{rule.Text}\"", FieldCast.Possible);
        if (wanted.Lock is [_, ..])
            yield return new(Impossible, "--lock needs a source with columns", "remove the option");
    }

    private IEnumerable<Finding> CheckKey(SurveyedTable collection)
    {
        var rules = wanted.Mask.Concat(wanted.ExcludeColumns).Concat(_casts.Select(it => it.Column ?? ""))
            .Concat(_pseudonyms.Where(it => it.Method != PseudonymRule.Hmac).Select(it => it.Column));
        return from name in rules
               where Names(name, collection, DocumentRow.Id)
               select new Finding(Impossible, $"'{name}' names the _id of {collection.Listed}, which is its key",
                   "name other fields. Only --pseudonym with hmac can hide an _id");
    }

    /// <summary>Which documents a target has would reveal a hidden value.</summary>
    private IEnumerable<Finding> CheckFilter(SurveyedTable collection)
    {
        var name = collection.Names.FullName;
        var hidden = wanted.Mask.Concat(wanted.ExcludeColumns).Concat(_pseudonyms.Select(it => it.Column)).ToList();
        var text = wanted.Rules.GetValueOrDefault(name)?.Where;
        var tested = text is null ? [] : RuleOptions.Parse(name, text).Columns;
        return from path in tested.Select(column => column.Name.Split('.'))
               where Enumerable.Range(1, path.Length)
                   .Any(depth => hidden.Exists(it => Names(it, collection, string.Join('.', path[..depth]))))
               select new Finding("filter_not_possible",
                   $"the row filter of {name} tests {string.Join('.', path)}, which is hidden", "correct --where");
    }

    private static bool Names(string name, SurveyedTable collection, string path) =>
        PseudonymRules.PatternOf(name).Names(collection.Names.FullName, path);
}
