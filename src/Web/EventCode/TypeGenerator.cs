using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Pipelines.Types;
using NJsonSchema;
using NJsonSchema.CodeGeneration;
using NJsonSchema.CodeGeneration.CSharp;
using NJsonSchema.CodeGeneration.TypeScript;

namespace Millrace.Web.EventCode;

/// <summary>Writes the types of tables' events. No other class names NJsonSchema, so it loads only for this.</summary>
internal static partial class TypeGenerator
{
    /// <summary>Decimals, large integers and NaN are strings.</summary>
    private const string NumberHandling = "[System.Text.Json.Serialization.JsonNumberHandling("
        + "System.Text.Json.Serialization.JsonNumberHandling.AllowReadingFromString)]";

    public static async Task<string> CSharpAsync(
        string pipeline, IEnumerable<EventTable> tables, CancellationToken cancellation)
    {
        var schema = await SchemaOfAsync(tables, cancellation);
        var settings = new CSharpGeneratorSettings
        {
            Namespace = $"{new Identifiers().Add(pipeline)}Events",
            JsonLibrary = CSharpJsonLibrary.SystemTextJson,
            AnyType = "System.Text.Json.JsonElement",
            DateType = "System.DateOnly",
            GenerateDataAnnotations = false,
            GenerateNullableReferenceTypes = true,
            GenerateOptionalPropertiesAsNullable = true,
            PropertyNameGenerator = new PropertyNames(),
        };
        var resolver = new CSharpTypes(settings);
        resolver.RegisterSchemaDefinitions(schema.Definitions);
        var code = new CSharpGenerator(schema, settings, resolver).GenerateFile();
        return ClassStart().Replace(code, $"$1{NumberHandling}\n$0");
    }

    public static async Task<string> TypeScriptAsync(IEnumerable<EventTable> tables, CancellationToken cancellation)
    {
        var schema = await SchemaOfAsync(tables, cancellation);
        var settings = new TypeScriptGeneratorSettings
        {
            TypeStyle = TypeScriptTypeStyle.Interface,
            DateTimeType = TypeScriptDateTimeType.String,
            NullValue = TypeScriptNullValue.Null,
            MarkOptionalProperties = true,
        };
        var resolver = new TypeScriptTypes(settings);
        resolver.RegisterSchemaDefinitions(schema.Definitions);

        // An index signature would let a misspelt column compile.
        foreach (var (name, definition) in schema.Definitions)
            definition.AllowAdditionalProperties = !name.EndsWith("Row", StringComparison.Ordinal);
        return new TypeScriptGenerator(schema, settings, resolver).GenerateFile();
    }

    private static Task<JsonSchema> SchemaOfAsync(IEnumerable<EventTable> tables, CancellationToken cancellation)
    {
        var document = new JsonObject { ["definitions"] = new EventSchemas(Escaped).DefinitionsOf(tables) };
        return JsonSchema.FromJsonAsync(document.ToJsonString(), cancellation);
    }

    /// <summary>The library puts a name between quotation marks as it is, where it could end the literal.</summary>
    public static string Escaped(string column) => string.Concat(
        column.Select(c => char.IsLetterOrDigit(c) || c is '_' or ' ' or '-' ? $"{c}" : $@"\u{(int)c:x4}"));

    private static bool IsArrayOrText(JsonSchema schema) =>
        schema.Type.HasFlag(JsonObjectType.Array | JsonObjectType.String);

    /// <summary>Hides the alternative of a string, because the library resolves only one type.</summary>
    private static string AsArray(JsonSchema schema, Func<string> resolve)
    {
        schema.Type &= ~JsonObjectType.String;
        var type = resolve();
        schema.Type |= JsonObjectType.String;
        return type;
    }

    [GeneratedRegex("^( *)public partial class ", RegexOptions.Multiline)]
    private static partial Regex ClassStart();

    /// <summary>The library's own names collide, as for user_id and userId.</summary>
    private sealed class PropertyNames : IPropertyNameGenerator
    {
        private readonly Dictionary<JsonSchemaProperty, string> _names = [];

        public string Generate(JsonSchemaProperty property)
        {
            if (!_names.ContainsKey(property))
            {
                var identifiers = new Identifiers("AdditionalProperties");
                foreach (var sibling in property.ParentSchema!.Properties.Values)
                    _names[sibling] = identifiers.Add(Regex.Unescape(sibling.Name));
            }
            return _names[property];
        }
    }

    private sealed class CSharpTypes(CSharpGeneratorSettings settings) : CSharpTypeResolver(settings)
    {
        public override string Resolve(JsonSchema schema, bool isNullable, string? typeNameHint)
        {
            var mark = isNullable || schema is JsonSchemaProperty { IsRequired: false } ? "?" : "";
            return schema.Format switch
            {
                EventSchemas.DecimalFormat => $"decimal{mark}",
                EventSchemas.LocalTimeFormat => $"System.DateTime{mark}",
                _ when IsArrayOrText(schema) => AsArray(schema, () => base.Resolve(schema, isNullable, typeNameHint)),
                _ => base.Resolve(schema, isNullable, typeNameHint),
            };
        }
    }

    /// <summary>The library takes only the first of several types.</summary>
    private sealed class TypeScriptTypes(TypeScriptGeneratorSettings settings) : TypeScriptTypeResolver(settings)
    {
        public override string Resolve(JsonSchema schema, bool isNullable, string? typeNameHint)
        {
            if (IsArrayOrText(schema))
                return $"({AsArray(schema, () => base.Resolve(schema, isNullable, typeNameHint))} | string)";
            var type = base.Resolve(schema, isNullable, typeNameHint);
            return type == "number" && schema.Type.HasFlag(JsonObjectType.String) ? "(number | string)" : type;
        }
    }
}
