package items

var NewChangeValuesBody = newChangeValuesBody
